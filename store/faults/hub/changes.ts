/** Turns the hub's own watch of all keys into sightings. */
import { delay, type Clock } from '../../../base/ports/clock';
import { isStoreError } from '../../errors';
import { ALL_KEYS } from '../../key-range';
import type { Revision, WatchEvent } from '../../kv';
import type { Sighting } from '../sighting';
import type { HubStore } from './store-actions';

const RETRY_MS = 200;

/** What following the changes needs. */
export interface ChangeSource {
  readonly store: () => HubStore;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly publish: (sighting: Sighting) => void;
  /** All changes up to this revision were published. */
  readonly onProgress: (revision: Revision) => void;
}

/** Publishes each revision after `seen` once, until the signal aborts. */
export async function followChanges(source: ChangeSource, seen: Revision): Promise<void> {
  const { store, clock, signal, publish, onProgress } = source;
  let last = seen;
  while (!signal.aborted) {
    try {
      const startRevision = (last + 1) as Revision;
      for await (const batch of store().watch(ALL_KEYS, { startRevision, signal })) {
        const all: readonly WatchEvent[] = batch.kind === 'events' ? batch.events : [];
        for (const [revision, events] of Map.groupBy(all, (it) => it.keyValue.modRevision)) {
          publish({ kind: 'change', revision, events });
        }
        last = Math.max(last, batch.revision) as Revision;
        onProgress(last);
      }
    } catch (error) {
      if (!isStoreError(error)) throw error;
      if (error.code === 'STORE_COMPACTED') {
        last = (Number(error.details['compactRevision']) - 1) as Revision;
        publish({ kind: 'changes-lost', revision: last });
        continue;
      }
    }
    await delay(clock, RETRY_MS, signal);
  }
}
