/** The parts of `sizes` that change many keys of a filled member. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { formatSeconds, type Figure } from '../catch-up/sides';
import { formatValue } from '../harness/comparison';
import { STEP_MS_MAX, type GrowingCluster } from './growing';
import { ALL_KEYS, putMany } from './model';

/** A prime above every number of keys, so its multiples visit each key once, far apart. */
const STRIDE = 179_424_673;
const OVERWRITTEN_SHARE = 1 / 4;

/** Runs writes of `count` keys, and gives their rate. */
export async function rateOf(count: number, write: () => Promise<void>): Promise<string> {
  const startMs = performance.now();
  await write();
  return `${formatValue((1_000 * count) / (performance.now() - startMs))} keys/s`;
}

/** Overwrites a scattered share of the keys. */
export async function* overwrite(
  { first }: GrowingCluster,
  keys: number,
  isSmall: boolean,
): AsyncGenerator<Figure> {
  const count = Math.floor(keys * OVERWRITTEN_SHARE);
  if (count === 0) return;
  const write = (): Promise<void> =>
    putMany(first.client, count, isSmall, (at) => (at * STRIDE) % keys);
  yield ['overwriting a quarter', await rateOf(count, write)];
}

/** Deletes all keys by one request, and compacts. */
export async function* deleteAll({ first: { client } }: GrowingCluster): AsyncGenerator<Figure> {
  const startMs = performance.now();
  await client.deleteRange(ALL_KEYS.key, ALL_KEYS.rangeEnd);
  yield ['deleting all keys', `${formatValue(performance.now() - startMs)} ms`];
  await waitFor('the compaction ends', () => client.compact({ physical: true }), STEP_MS_MAX);
  yield ['with the physical compaction', formatSeconds(performance.now() - startMs)];
}
