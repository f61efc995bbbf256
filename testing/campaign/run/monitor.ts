/** Runs beside the faults: notes each new leader, and ends the locks of dead copies. */
import { isAborted } from '../../../base/async/is-aborted';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Stage } from './stage';

const LOOK_MS = 500;

/** Runs until the result is disposed of. */
export function monitor(stage: Stage, clock: Clock): AsyncDisposable {
  const { cluster, store, deadLocks, timeline } = stage;
  const stopping = new AbortController();
  let known: string | undefined;
  let knownTerm: number | undefined;
  const noteLeader = async (): Promise<void> => {
    // Asking all members takes new connections, so that waits for a sign of an election.
    const signal = AbortSignal.timeout(LOOK_MS);
    const term = (await store.status({ signal }).catch(() => undefined))?.term;
    if (term !== undefined && term === knownTerm && known !== 'none') return;
    knownTerm = term;
    const leader = await cluster.leader({ timeoutMs: 0 }).catch(() => 'none');
    if (leader !== known && !stopping.signal.aborted) {
      timeline.event('cluster', leader === 'none' ? 'no leader' : `${leader} leads`);
    }
    known = leader;
  };
  const repeat = async (look: () => Promise<void>): Promise<void> => {
    while (!isAborted(stopping.signal)) {
      // A look fails while the cluster has no quorum, and the next one makes up for it.
      await look().catch(() => undefined);
      await delay(clock, LOOK_MS, stopping.signal);
    }
  };
  const done = Promise.all([repeat(noteLeader), repeat(() => deadLocks.end())]);
  return {
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await done;
    },
  };
}
