/**
 * Whether the disk has room for an expiry (S78). It copies the lease's values to the history, and
 * unlike a client's delete it is not rejected when the disk runs low.
 */
import type { StateStore } from '../../state';
import type { StoreTuning } from '../../tuning';

/** The values that are read to estimate the size of a lease. */
const SAMPLES_MAX = 8;
/** A value is written to the log, and again by each merge before its input is deleted. */
const COPIES = 2;
/** A lease of up to this share of a batch never waits, so that locks and sessions always end. */
const SMALL_SHARE = 1 / 128;

/** Whether a disk with so many spare bytes may be too tight for some expiry. */
export function isTight(spareBytes: number, tuning: StoreTuning): boolean {
  return spareBytes < tuning.spareBytes;
}

/** The spare bytes that the expiry of a lease needs, if `leasesDue` like it end together. */
export async function neededToExpire(
  state: StateStore,
  keys: readonly Uint8Array[],
  leasesDue: number,
): Promise<number> {
  const { batchLimits, reclaim, spareBytes } = state.tuning;
  const bytes = await estimateValues(state, keys);
  // The values of a larger lease are copied by a sweep, which waits for room itself.
  const isSwept = bytes > batchLimits.bytesMax;
  if (isSwept || bytes <= SMALL_SHARE * batchLimits.bytesMax) return -Infinity;
  return Math.min(spareBytes, reclaim.spareBytes + COPIES * bytes * leasesDue);
}

async function estimateValues(state: StateStore, keys: readonly Uint8Array[]): Promise<number> {
  const stride = Math.ceil(keys.length / SAMPLES_MAX);
  const samples = keys.filter((_, at) => at % stride === 0);
  let bytes = 0;
  for (const key of samples) bytes += (await state.ranges.get(key)).keyValue?.value.length ?? 0;
  return samples.length === 0 ? 0 : (bytes * keys.length) / samples.length;
}
