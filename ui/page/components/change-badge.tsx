/** The type of a change, as a coloured word. */
import type { VNode } from 'preact';
import type { Change } from '../../../apiserver/control/inspection/contract';

const TONES = { ADDED: 'good', MODIFIED: 'info', DELETED: 'bad', BASELINE: '' };

/** Used in the stream and in an object's history. */
export function ChangeBadge({ change: { type, terminating } }: { change: Change }): VNode {
  if (terminating) return <span class="badge change-type warn">terminating</span>;
  return <span class={`badge change-type ${TONES[type]}`}>{type.toLowerCase()}</span>;
}
