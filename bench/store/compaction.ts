/** Puts while nothing else happens, and while a million old versions are removed. */
import { fillGroup, groupKey, VALUE } from '../harness/keys';
import type { StoreBenchOptions } from './options';
import type { StorePeer } from '../harness/peer';
import { measureRow, type Row } from './row';
import { measureLoad, runLoad } from '../harness/workload';

const KEYS = 10_000;
const IN_FLIGHT = 100;
/** Long enough that the removal of a million fills it. */
const SECONDS = 10;

/** Measures. */
export async function* measureCompaction(
  peers: readonly StorePeer[],
  { versions }: StoreBenchOptions,
): AsyncGenerator<Row> {
  const put = (peer: StorePeer) => (i: number) => peer.put(groupKey('old', i % KEYS), VALUE);
  const load = { inFlight: IN_FLIGHT, seconds: SECONDS };
  for (const peer of peers) {
    await fillGroup(peer, 'old', { count: versions, keys: KEYS });
    await runLoad(put(peer), { inFlight: 1000, requests: 2 * KEYS });
  }
  const work = `put, existing key, ${String(IN_FLIGHT)} in flight`;
  yield await measureRow(`${work}, quiet`, peers, (peer) => measureLoad(peer, put(peer), load));
  const size = versions.toLocaleString('en');
  yield await measureRow(
    `${work}, from the begin of a compaction of ${size} versions`,
    peers,
    async (peer) => {
      await peer.compact();
      return measureLoad(peer, put(peer), load);
    },
  );
}
