/**
 * A lease's end or a range delete removes many objects in one revision. A client that resumed after
 * the first of them would skip the rest. So each deletion but the last that a watch delivers shows
 * the revision before, from which the watch repeats the whole revision (K19).
 */
import type { Revision } from '../../store/index';
import { EncodedObject } from './object-codec';
import type { StorageWatchEvent } from './storage';

/** Watchers share their events, and so their bytes (K20). */
const earlier = new WeakMap<StorageWatchEvent, StorageWatchEvent>();

/** How a watch delivers `event`, if `next` is its next event. */
export function followedBy(event: StorageWatchEvent, next: StorageWatchEvent): StorageWatchEvent {
  if (event.kind !== 'deleted' || next.kind === 'bookmark') return event;
  const { object } = event;
  const isShared = object.resourceVersion === next.object.resourceVersion;
  if (!isShared || !(object instanceof EncodedObject)) return event;
  return earlier.getOrInsertComputed(event, () => ({
    kind: 'deleted',
    object: object.withRevision((object.revision - 1) as Revision),
  }));
}
