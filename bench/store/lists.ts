/** Lists of 10,000 keys with values of 1 KB, one after the other. */
import { fillGroup, groupPrefix } from './keys';
import type { StoreBenchOptions } from './options';
import type { StorePeer } from './peer';
import { measureRow, type Row } from './row';
import { measureLoad, runLoad } from '../harness/workload';

const KEYS = 10_000;
const VALUE = new Uint8Array(1024).fill(0x61);
/** See `store-requests.ts`. */
const WARM_UP_LISTS = 20;

/** Measures. */
export async function* measureLists(
  peers: readonly StorePeer[],
  { seconds }: StoreBenchOptions,
): AsyncGenerator<Row> {
  for (const peer of peers) {
    await fillGroup(peer, 'list', { count: KEYS, value: VALUE });
    await runLoad(() => list(peer), { inFlight: 1, requests: WARM_UP_LISTS });
  }
  yield await measureRow('list of 10,000 keys of 1 KB', peers, async (peer) => {
    const load = { inFlight: 1, seconds };
    const { 'operations/s': rate = 0, ...rest } = await measureLoad(peer, () => list(peer), load);
    return { 'MB/s': (rate * KEYS * VALUE.length) / 1e6, ...rest };
  });
}

async function list(peer: StorePeer): Promise<void> {
  const { pairs } = await peer.list(groupPrefix('list'), 0);
  if (pairs !== KEYS) throw new Error(`Cannot measure a list of ${String(pairs)} keys`);
}
