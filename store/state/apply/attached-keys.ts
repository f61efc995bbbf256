/** Reads a lease's attachment records from the engine. */
import { chunksOf, type EngineEntry, type EngineSnapshot, type KvEngine } from '../../engine';
import { listedBytes, type KeySelection } from '../../lease';
import { decodeAttachment, leaseAttachmentBounds, leaseIdOfKey, type SweepQueue } from '../../mvcc';
import { fetchCurrent } from '../read/current-column';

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
    const live = await liveAttachments(engine, sweeps, chunk, snapshot);
    yield live.map(({ key, value }) => decodeAttachment(engine.location, key, value));
  }
}

/** The live ones of stored attachments. A deleted key keeps its own until its sweep reaches it. */
export async function liveAttachments(
  engine: KvEngine,
  sweeps: SweepQueue,
  stored: readonly EngineEntry[],
  snapshot: EngineSnapshot | undefined,
): Promise<readonly EngineEntry[]> {
  if (sweeps.sweeps.length === 0) return stored;
  const live: EngineEntry[] = [];
  for (const entry of stored) {
    const key = decodeAttachment(engine.location, entry.key, entry.value);
    if (sweeps.shadowKeyOf(key) !== undefined) {
      const record = await fetchCurrent(engine, sweeps, key, snapshot);
      if (record?.keyValue.leaseId !== leaseIdOfKey(entry.key)) continue;
    }
    live.push(entry);
  }
  return live;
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
