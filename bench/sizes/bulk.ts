/** The parts of `sizes` that change many keys of a filled member. */
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { formatSeconds, type Figure } from '../catch-up/sides';
import { PUTS_PER_TXN, Updates } from '../catch-up/updates';
import { settle } from '../chores/settle';
import { formatValue } from '../harness/comparison';
import { putMany } from '../harness/keys';
import { processUsage } from '../harness/process-usage';
import { ALL_KEYS, pairOf, VALUE_BYTES } from '../maintenance/data';
import { STEP_MS_MAX, type GrowingCluster } from './growing';

/** A prime above every number of keys, so its multiples visit each key once, far apart. */
const STRIDE = 179_424_673;
const OVERWRITTEN_SHARE = 1 / 4;
const WRITERS = 8;
const WRITTEN_BYTES_MAX = 1e9;

/** Overwrites random keys at the best rate, which gives the merges the most work. */
export async function* writes({ first }: GrowingCluster, keys: number): AsyncGenerator<Figure> {
  const requests = Math.floor(Math.min(keys, WRITTEN_BYTES_MAX / VALUE_BYTES) / PUTS_PER_TXN);
  if (requests === 0) return;
  const updates = new Updates(keys);
  updates.add(first.client);
  const { putsPerSecond, gapMs, failures } = await updates.saturate({
    inFlight: WRITERS,
    requests,
  });
  const rate = formatValue((putsPerSecond * VALUE_BYTES) / 1e6);
  yield [
    'scattered writes: rate, longest gap, failures',
    `${rate} MB/s, ${formatSeconds(gapMs)}, ${failures}`,
  ];
}

/** Overwrites a scattered share of the keys. */
export async function* overwrite(
  { first }: GrowingCluster,
  keys: number,
  valueBytes: number,
): AsyncGenerator<Figure> {
  const count = Math.floor(keys * OVERWRITTEN_SHARE);
  if (count === 0) return;
  const rate = await putMany(first.client, count, (at) => pairOf((at * STRIDE) % keys, valueBytes));
  yield ['overwriting a quarter', `${formatValue(rate)} keys/s`];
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
