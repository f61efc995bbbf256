/** Events as values, so that a pure plan can say what to record. */
import { SKIP_CHECK } from '../apiserver/workbench-surface';
import {
  EVENTS,
  type Client,
  type EventRecorder,
  type StoredObject,
} from '../apiserver/controllers';

/** An Event without its subject. */
export interface Notice {
  readonly type: 'normal' | 'warning';
  readonly reason: string;
  readonly message: string;
  readonly action?: string | undefined;
}

export function normal(reason: string, message: string): Notice {
  return { type: 'normal', reason, message };
}

export function warning(reason: string, message: string): Notice {
  return { type: 'warning', reason, message };
}

/** A warning that a check was skipped which a cluster makes. It becomes a `false-pass` finding. */
export function skippedCheck(message: string): Notice {
  return { type: 'warning', reason: 'ProcessLimitation', message, action: SKIP_CHECK };
}

/** Records something that has just happened. */
export function announce(events: EventRecorder, object: StoredObject, notice: Notice): void {
  events[notice.type](object, notice.reason, notice.message, { action: notice.action });
}

/**
 * Records a lasting state, unless an Event already says so. Kubernetes repeats such Events at each
 * resync; here a waiting object causes no writes, not even when the controllers restart.
 */
export async function announceOnce(
  client: Client,
  events: EventRecorder,
  object: StoredObject,
  notice: Notice,
): Promise<void> {
  const { namespace = 'default', uid } = object.metadata;
  const fieldSelector = `involvedObject.uid=${uid},reason=${notice.reason}`;
  const stored = await client.list(EVENTS, { namespace, fieldSelector });
  if (!stored.some(({ message }) => message === notice.message)) announce(events, object, notice);
}
