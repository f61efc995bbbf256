/** The parts of `sizes` that change many keys of a filled member. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { formatSeconds, type Figure } from '../catch-up/sides';
import { settle } from '../chores/settle';
import { formatValue } from '../harness/comparison';
import { processUsage } from '../harness/process-usage';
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

/**
 * Deletes all keys by one request, and compacts. keelson removes the records after its response,
 * so the cleanup lasts until the member is quiet.
 */
export async function* deleteAll({ first }: GrowingCluster): AsyncGenerator<Figure> {
  const { client, pid } = first;
  await settle([first], STEP_MS_MAX);
  const startCpuSeconds = processUsage(pid).cpuSeconds;
  const startMs = performance.now();
  // etcd finishes a delete whose request has timed out, and the repeat then finds no key.
  const deleteKeys = (): Promise<void> => client.deleteRange(ALL_KEYS.key, ALL_KEYS.rangeEnd);
  await waitFor('the keys are deleted', deleteKeys, STEP_MS_MAX);
  yield ['deleting all keys', formatSeconds(performance.now() - startMs)];
  await waitFor('the compaction ends', () => client.compact({ physical: true }), STEP_MS_MAX);
  const compactedMs = performance.now() - startMs;
  const totalMs = compactedMs + (await settle([first], STEP_MS_MAX));
  yield ['the same with the cleanup', formatSeconds(totalMs)];
  const cpuSeconds = processUsage(pid).cpuSeconds - startCpuSeconds;
  yield ['the same with the cleanup: CPU time', formatSeconds(1_000 * cpuSeconds)];
}
