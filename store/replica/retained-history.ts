/** Serves a member's retained history (S71). */
import type { RetainedHistory } from '../retained';
import type { StateStore } from '../state';
import { defragment } from './defragment';
import type { ServedState } from './replica-state';

/** `read` runs a read of the current state, once that has all earlier writes. */
export function retainedHistory(
  options: { readonly state: ServedState; readonly undeleteKeptMs: number },
  read: <T>(use: (state: StateStore) => Promise<T>) => Promise<T>,
): RetainedHistory {
  // The option may be `Infinity` or a fraction, which no response can hold.
  const keptMs = Math.min(Math.ceil(options.undeleteKeptMs), Number.MAX_SAFE_INTEGER);
  return {
    reach: () =>
      read(({ retainer }) => {
        retainer.noteCurrent();
        return Promise.resolve({ ...retainer.reach(), keptMs });
      }),
    list: (request, reader) => read(({ retained }) => retained.list(request, reader?.())),
    events: (request, reader) => read(({ retained }) => retained.events(request, reader?.())),
    leaseGrants: (leaseIds) =>
      read((state) => Promise.resolve(leaseIds.map((id) => state.lease(id)?.grantedRevision ?? 0))),
    erase: () => defragment(options.state),
  };
}
