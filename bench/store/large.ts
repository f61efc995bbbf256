/** A state of 500,000 keys: how fast it is loaded, what it weighs, a page of it, a restart. */
import { performance } from 'node:perf_hooks';
import { sumUsage } from '../harness/process-usage';
import { waitFor } from '../../cluster-test/harness/processes';
import { fillGroup, groupKey, groupPrefix } from './keys';
import type { StoreBenchOptions } from './options';
import type { StorePeer } from './peer';
import { measureRow, type Figures, type Row } from './row';
import { measureCost, measureLoad } from '../harness/workload';

const PAGE_KEYS = 500;

/** Measures. */
export async function* measureLargeState(
  peers: readonly StorePeer[],
  { seconds, keys }: StoreBenchOptions,
): AsyncGenerator<Row> {
  const state = `${keys.toLocaleString('en')} keys`;
  yield await measureRow(`bulk load of ${state}, 100 puts a transaction`, peers, (peer) =>
    measureCost(peer, 'puts', () => fillGroup(peer, 'large', { count: keys })),
  );
  yield await measureRow(`memory after the load of ${state}`, peers, memory);
  yield await measureRow(
    `first ${String(PAGE_KEYS)} of ${state} with their total`,
    peers,
    (peer) => {
      const page = async (): Promise<void> => {
        const { pairs, total } = await peer.list(groupPrefix('large'), PAGE_KEYS);
        if (pairs === PAGE_KEYS && total === keys) return;
        throw new Error(`Cannot measure a page of ${String(pairs)} keys of ${String(total)}`);
      };
      return measureLoad(peer, page, { inFlight: 1, seconds });
    },
  );
  yield await measureRow(
    `restart with ${state} to the first linearizable get`,
    peers,
    async (peer) => {
      await peer.restart();
      const startMs = performance.now();
      await waitFor('the servers answer', () => peer.get(groupKey('large', 0)));
      return { ms: performance.now() - startMs };
    },
  );
  yield await measureRow(`memory after a restart with ${state}`, peers, memory);
}

function memory(peer: StorePeer): Promise<Figures> {
  const pids = peer.pids();
  return Promise.resolve({ 'MB a server': sumUsage(pids).residentBytes / 1e6 / pids.length });
}
