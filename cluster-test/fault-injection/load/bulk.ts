/**
 * The data that gives a chore something to work on. Its keys are outside those of the workloads, so
 * the history records their changes, but not their requests. Values are cut from one run of random
 * bytes: LevelDB cannot compress them, and they can be recognized in its files.
 */
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { Operation } from '../../../store';
import type { KvClient } from '../../../store/wire';
import { drawBetween } from '../harness/draw-between';
import { waitFor } from '../harness/processes';

/** A key and its value. */
export type Pair = readonly [key: string, value: Buffer];

const KIB = 1024;
const POOL_BYTES = 1024 * KIB;
/** Within etcd's limits on a transaction. */
const TXN = { operationsMax: 128, bytes: 512 * KIB } as const;
const BULK = { prefix: '/chores/bulk/', keys: 1_024, valueBytes: [16 * KIB, 64 * KIB] } as const;
/** Written even to a store that is large enough, so that its recent tables have some. */
const BULK_BYTES_MIN = 2048 * KIB;

let pool: Buffer | undefined;

function randomBytes(): Buffer {
  return (pool ??= Buffer.from(new SeededRandom('bulk').bytes(POOL_BYTES)));
}

/** Draws a value. */
export function bulkValue(bytes: number, random: Random): Buffer {
  const start = random.below(POOL_BYTES - bytes);
  return randomBytes().subarray(start, start + bytes);
}

/** Whether these bytes of a file lie within such a value. */
export function isInBulkValue(bytes: Buffer): boolean {
  return randomBytes().includes(bytes);
}

/** Writes the pairs in order, and repeats a transaction until it is acknowledged. */
export async function writePairs(
  kv: KvClient,
  pairs: readonly Pair[],
  leaseId: string = NO_ID,
): Promise<void> {
  for (let next = 0; next < pairs.length;) {
    // By key, because a transaction may not put one twice.
    const puts = new Map<string, Operation>();
    for (let bytes = 0; bytes < TXN.bytes && puts.size < TXN.operationsMax; next++) {
      const [key, value] = pairs[next] ?? [];
      if (key === undefined || value === undefined) break;
      puts.set(key, { kind: 'put', key: utf8(key), value, leaseId, withPrevious: false });
      bytes += value.length;
    }
    const txn = { compare: [], success: [...puts.values()], failure: [] };
    await waitFor('bulk data is written', () => kv.txn(txn));
  }
}

/** Brings a store to about `bytes`. The keys are few, so that a long run does not grow for ever. */
export async function fillTo(kv: KvClient, bytes: number, random: Random): Promise<void> {
  let heldBytes = 0;
  await waitFor('the store reports its size', async () => {
    heldBytes = (await kv.status()).databaseBytes;
  });
  const valueBytes = drawBetween(BULK.valueBytes, random);
  const length = Math.max(BULK_BYTES_MIN, bytes - heldBytes) / valueBytes;
  const first = random.below(BULK.keys);
  // Its own stream, since the number of draws depends on the store.
  const own = random.fork('values');
  const pairs = Array.from({ length }, (_, index): Pair => {
    const number = String((first + index) % BULK.keys).padStart(4, '0');
    return [`${BULK.prefix}${number}`, bulkValue(valueBytes, own)];
  });
  await writePairs(kv, pairs);
}
