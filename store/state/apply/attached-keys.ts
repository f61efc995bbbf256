/** Reads a lease's attachment records from the engine. */
import { chunksOf, type EngineSnapshot, type KvEngine } from '../../engine';
import { listedBytes, type KeySelection } from '../../lease';
import { decodeAttachment, leaseAttachmentBounds, type SweepQueue } from '../../mvcc';
import { readCurrent } from '../read/current-column';

/** A permission check usually needs no more, and runs at every renewal. */
const FIRST_CHUNK_KEYS = 16;

/** The keys attached to a lease, in key order and in chunks. Reads `snapshot`, if given. */
export async function* attachedKeyChunks(
  engine: KvEngine,
  sweeps: SweepQueue,
  leaseId: string,
  snapshot?: EngineSnapshot,
  from?: Uint8Array,
): AsyncGenerator<readonly Uint8Array[]> {
  const iterator = engine.iterate(leaseAttachmentBounds(leaseId, from), { snapshot });
  for await (const chunk of chunksOf(iterator, undefined, FIRST_CHUNK_KEYS)) {
    yield chunk
      .map(({ key, value }) => decodeAttachment(engine.location, key, value))
      .filter((key) => isAttached(engine, sweeps, leaseId, key, snapshot));
  }
}

/** Whether a stored attachment is live. A deleted key keeps it until its sweep reaches it. */
export function isAttached(
  engine: KvEngine,
  sweeps: SweepQueue,
  leaseId: string,
  key: Uint8Array,
  snapshot?: EngineSnapshot,
): boolean {
  if (sweeps.shadowKeyOf(key) === undefined) return true;
  return readCurrent(engine, sweeps, key, snapshot)?.keyValue.leaseId === leaseId;
}

/** Reads a lease's keys in order, from a position, in chunks. */
type ChunksFrom = (from: Uint8Array) => AsyncIterable<readonly Uint8Array[]>;

/** Seeks past each range of `except`, so that the keys within it cost at most one chunk. */
export async function selectKeys(
  chunksFrom: ChunksFrom,
  { from = new Uint8Array(), except, bytesMax = Infinity }: KeySelection,
): Promise<readonly Uint8Array[]> {
  const keys: Uint8Array[] = [];
  let bytes = 0;
  let position: Uint8Array | undefined = from;
  while (position !== undefined) {
    const chunks = chunksFrom(position);
    position = undefined;
    for await (const chunk of chunks) {
      for (const key of chunk) {
        if (except?.rangeOf(key) !== undefined) continue;
        keys.push(key);
        bytes += listedBytes(key);
        if (bytes > bytesMax) return keys;
      }
      const last = chunk.at(-1);
      const skipped = last && except?.rangeOf(last);
      if (skipped === undefined) continue;
      position = skipped.end;
      break;
    }
  }
  return keys;
}
