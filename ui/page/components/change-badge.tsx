/** The type of a change, as a coloured word. */
import type { VNode } from 'preact';
import type { Change } from '../../../apiserver/control/inspection/contract';

const TONES = { ADDED: 'good', MODIFIED: 'info', DELETED: 'bad', BASELINE: '' };

/** Used in the stream and in an object's history. */
export function ChangeBadge({ type }: Pick<Change, 'type'>): VNode {
  return <span class={`badge change-type ${TONES[type]}`}>{type.toLowerCase()}</span>;
}
