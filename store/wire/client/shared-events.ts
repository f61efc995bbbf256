/** Remembers which events one message gave to several watches, so that only those need copies. */
import type { WatchEvent } from '../../kv';

const shared = new WeakSet<WatchEvent>();

/** Call it before the watches get the events. */
export function markShared(events: readonly WatchEvent[]): void {
  for (const event of events) shared.add(event);
}

/** Whether another watch has the same bytes. */
export function isSharedEvent(event: WatchEvent): boolean {
  return shared.has(event);
}
