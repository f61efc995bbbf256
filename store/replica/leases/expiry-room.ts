/**
 * Whether the disk has room for an expiry (S78). It copies the lease's values to the history, and
 * unlike a client's delete it is not rejected when the disk runs low.
 */
import type { StateStore } from '../../state';

/** A value is written to the log, and again by each merge before its input is deleted. */
const COPIES = 2;
/** A lease of up to this share of a batch never waits, so that locks and sessions always end. */
const SMALL_SHARE = 1 / 128;

/** The leases that must wait. The others fit together. */
export async function leasesLackingRoom(
  state: StateStore,
  leaseIds: readonly string[],
  keysOf: (leaseId: string) => Promise<readonly Uint8Array[]>,
): Promise<readonly string[]> {
  const spareBytes = await state.reclaimer.lastingSpareBytes();
  if (spareBytes >= state.tuning.spareBytes) return [];
  // The copies reach a table with the next flush, which LevelDB then merges.
  let roomBytes = spareBytes - COPIES * state.tuning.flushBytes;
  const lacking: string[] = [];
  for (const leaseId of leaseIds) {
    const neededBytes = COPIES * (await countedBytes(state, await keysOf(leaseId)));
    if (neededBytes > 0 && neededBytes > roomBytes) lacking.push(leaseId);
    else roomBytes -= neededBytes;
  }
  return lacking;
}

/** The estimated size of the values, or 0 if they need no room. */
async function countedBytes(state: StateStore, keys: readonly Uint8Array[]): Promise<number> {
  const { bytesMax } = state.tuning.batchLimits;
  let readBytes = 0;
  for (const [at, key] of keys.entries()) {
    readBytes += (await state.ranges.get(key)).keyValue?.value.length ?? 0;
    if (readBytes <= SMALL_SHARE * bytesMax) continue;
    const bytes = (readBytes * keys.length) / (at + 1);
    // The values of a larger lease are copied by a sweep, which waits for room itself.
    return bytes > bytesMax ? 0 : bytes;
  }
  return 0;
}
