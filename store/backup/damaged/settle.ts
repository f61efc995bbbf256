/** Finishes the large deletes (S9) of a copied state, and attaches its keys to their leases. */
import { equalBytes } from '../../../base/encoding/bytes';
import { emptyHash128, type Hash128 } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import { chunksOf, readAll, type EngineEntry, type KvEngine } from '../../engine';
import type { KeyValue } from '../../kv';
import {
  addToStateHash,
  currentKeyOfShadow,
  decodeCurrent,
  decodeSweep,
  decodeSweeping,
  NAMESPACE,
  namespaceBounds,
  putAttachment,
  RecordWriter,
  sweepKey,
  SweepQueue,
  type CurrentRecord,
  type Sweep,
} from '../../mvcc';
import { BulkWriter } from '../../state';
import type { OnProgress } from '../progress';

/** What is known of the unfinished sweeps. */
export interface Sweeping {
  readonly sweeps: readonly Sweep[];
  /** Undefined if it is unknown how far they are. Their ranges then keep all records. */
  readonly queue: SweepQueue | undefined;
}

const NO_SWEEPS: Sweeping = { sweeps: [], queue: SweepQueue.EMPTY };

/** The state hashes of the keys. */
export interface Settled {
  /** With the deleted keys that no sweep had reached. */
  readonly before: Hash128;
  readonly after: Hash128;
}

/** `position` is the record `sweeping`, or undefined if there is none. */
export async function readSweeping(
  engine: KvEngine,
  position: Uint8Array | 'lost' | undefined,
): Promise<Sweeping> {
  const records = await readAll(engine, namespaceBounds(NAMESPACE.sweep));
  const sweeps = records.map(({ key, value }) => decodeSweep(engine.location, key, value));
  if (position === undefined) return { sweeps, queue: SweepQueue.EMPTY };
  if (position === 'lost') return { sweeps, queue: undefined };
  return { sweeps, queue: decodeSweeping(engine.location, position, sweeps) };
}

/** Leaves exactly the live keys in the current column, and calls `onKey` for each. */
export async function settleKeys(
  engine: KvEngine,
  { sweeps, queue }: Sweeping,
  onKey: (keyValue: KeyValue) => void,
  onProgress?: OnProgress,
): Promise<Settled> {
  const settled = { before: emptyHash128(), after: emptyHash128() };
  const bulk = new BulkWriter(engine);
  const writer = new RecordWriter();
  const ended = new Set((queue?.sweeps ?? sweeps).map(({ leaseId }) => leaseId));
  ended.delete(NO_ID);
  const settle = (storedKey: Uint8Array, record: CurrentRecord): void => {
    const { key, leaseId } = record.keyValue;
    const isShadow = storedKey !== record.engineKey;
    const isLive = !ended.has(leaseId) && equalBytes(queue?.locate(key) ?? storedKey, storedKey);
    addToStateHash(settled.before, record);
    if (isShadow || !isLive) bulk.delete(storedKey);
    if (!isLive) return;
    if (isShadow) bulk.put(record.engineKey, record.engineValue);
    if (leaseId !== NO_ID) putAttachment(writer, bulk, leaseId, key);
    addToStateHash(settled.after, record);
    onKey(record.keyValue);
  };
  for await (const { key } of recordsOf(engine, [NAMESPACE.leaseKey])) {
    bulk.delete(key);
    if (bulk.isDue) await bulk.write();
  }
  let bytes = 0;
  for await (const { key, value } of recordsOf(engine, [NAMESPACE.current, NAMESPACE.shadow])) {
    const engineKey = key[0] === NAMESPACE.shadow ? currentKeyOfShadow(key) : key;
    settle(key, decodeCurrent(engine.location, engineKey, value));
    if (bulk.isDue) await bulk.write();
    onProgress?.('checking', (bytes += key.length + value.length));
  }
  for (const { main } of sweeps) bulk.delete(sweepKey(main));
  await bulk.write();
  if (queue !== undefined || sweeps.length === 0) return settled;
  // A shadow may have replaced a record that was attached and counted.
  const { after } = await settleKeys(engine, NO_SWEEPS, () => undefined, onProgress);
  return { ...settled, after };
}

/** The records of the namespaces, one namespace after the other. */
export async function* recordsOf(
  engine: KvEngine,
  namespaces: readonly number[],
): AsyncGenerator<EngineEntry> {
  for (const namespace of namespaces) {
    for await (const chunk of chunksOf(engine.iterate(namespaceBounds(namespace)))) yield* chunk;
  }
}
