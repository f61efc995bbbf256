/**
 * Decides what happens to each key, and copies the writes to a sorter, which spills to disk. So
 * exactly the confirmed writes are applied, even if their history is compacted meanwhile.
 *
 *   sorted by  f64 createRevision · u32 count
 *   entry      f64 expected modRevision · lease id (8) · u32 keyLength · key · value
 */
import { equalBytes, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import type { KeyValue, Revision } from '../../store';
import type { EntrySorter } from '../etcd/snapshot/entry-sorter';
import type { History, Version } from './history';
import { isOwnNamespace, metadataOf, placeOf, stageOf, type Place } from './kubernetes';

/** A put that requires the key to be at `modRevision`, which is 0 for an absent key. */
export type Write = Pick<KeyValue, 'key' | 'value' | 'leaseId' | 'modRevision'>;

type Skip = 'same' | 'exists' | 'leaseGone' | 'lock' | 'terminating' | 'newer';
/** What is planned for a key. A written key may also count as `encrypted` or `ownerElsewhere`. */
export type Verdict = 'create' | 'overwrite' | Skip | 'encrypted' | 'ownerElsewhere';

export interface PlanOptions {
  readonly needsNamespace: boolean;
  readonly overwrite?: boolean | undefined;
  readonly withoutLease?: boolean | undefined;
  readonly report: (verdict: Verdict, key: Uint8Array) => void;
}

/** The writes by stage, each in the order in which its keys were created. */
export interface Plan {
  readonly count: number;
  readonly hasOwners: boolean;
  readonly stages: readonly number[];
  writes(stage: number): AsyncIterable<Write>;
}

const HEAD_BYTES = 20;
/** Within the default limits of a transaction, and small enough not to delay other writers. */
const BATCH = { keys: 128, bytes: 512 * 1024 } as const;

/** Splits pairs into batches. A pair that is larger than a batch is alone in one. */
export async function* batchesOf<T extends Write>(pairs: AsyncIterable<T>): AsyncGenerator<T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    const size = 2 * pair.key.length + pair.value.length;
    if (batch.length === BATCH.keys || (bytes > 0 && bytes + size > BATCH.bytes)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(pair);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** Compares `versions` with the store, and changes nothing. The caller closes the sorter. */
export async function makePlan(
  history: History,
  versions: AsyncIterable<Version>,
  sorter: EntrySorter,
  options: PlanOptions,
): Promise<Plan> {
  const { scope } = history;
  const owners = new Map<string, Place | undefined>();
  let lacksNamespace = options.needsNamespace;
  let count = 0;
  for await (const batch of batchesOf(versions)) {
    const judged = batch.map(async (each) => [each, await judge(history, each, options)] as const);
    for (const [{ key, createRevision }, write] of await Promise.all(judged)) {
      if (typeof write === 'string') {
        options.report(write, key);
        continue;
      }
      options.report(write.modRevision === 0 ? 'create' : 'overwrite', key);
      lacksNamespace &&= !isOwnNamespace(scope, write);
      for (const uid of metadataOf(scope, write)?.ownerUids ?? []) owners.set(uid, undefined);
      await sorter.add(...encode(write, createRevision, count++));
    }
  }
  if (lacksNamespace) {
    throw new CommandError(
      `Namespace ${scope.namespace} does not exist, and no version from before its deletion was ` +
        'found. Check the name, or pass an earlier --revision or --backup.',
    );
  }
  const stages = new Set<number>();
  async function* writes(stage?: number): AsyncGenerator<Write> {
    for await (const { value } of sorter.entries('write')) {
      const write = decode(Buffer.from(value));
      if (stage === undefined || stageOf(placeOf(scope, write), owners) === stage) yield write;
    }
  }
  for await (const write of owners.size > 0 ? writes() : []) {
    const { uid = '', stage, ownerUids } = placeOf(scope, write);
    if (owners.has(uid)) owners.set(uid, { stage, ownerUids });
  }
  for await (const write of writes()) {
    stages.add(stageOf(placeOf(scope, write), owners));
    const { isEncrypted = false, ownerUids = [] } = metadataOf(scope, write) ?? {};
    if (isEncrypted) options.report('encrypted', write.key);
    if (ownerUids.some((uid) => !owners.get(uid))) options.report('ownerElsewhere', write.key);
  }
  return { count, hasOwners: owners.size > 0, stages: [...stages].sort((a, b) => a - b), writes };
}

/** Whether the scope has a namespace that does not exist. Throws if that is terminating. */
export async function isNamespaceAbsent({ kv, scope }: History): Promise<boolean> {
  if (scope.namespace === undefined) return false;
  const { keyValue } = await kv.get(utf8(`${scope.registry}namespaces/${scope.namespace}`));
  if (keyValue === undefined || !metadataOf(scope, keyValue)?.isTerminating) return !keyValue;
  throw new CommandError(
    `Namespace ${scope.namespace} is still terminating, so its controller would delete the ` +
      'objects again. Wait until it is gone, or remove the finalizers that hold it.',
  );
}

async function judge(history: History, old: Version, options: PlanOptions): Promise<Write | Skip> {
  if (old.isNewer === true) return 'newer';
  const { keyValue: now } = await history.kv.get(old.key);
  if (now !== undefined && equalBytes(now.value, old.value)) return 'same';
  if (now !== undefined && options.overwrite !== true) return 'exists';
  if (metadataOf(history.scope, old)?.isTerminating === true) return 'terminating';
  const obstacle = await history.leaseObstacle(old);
  if (obstacle === 'lock' || (obstacle && options.withoutLease !== true)) return obstacle;
  const modRevision = now?.modRevision ?? (0 as Revision);
  return { key: old.key, value: old.value, leaseId: obstacle ? NO_ID : old.leaseId, modRevision };
}

function encode(write: Write, createRevision: number, count: number): [Buffer, Buffer] {
  const order = Buffer.allocUnsafe(12);
  const head = Buffer.allocUnsafe(HEAD_BYTES);
  order.writeDoubleBE(createRevision);
  order.writeUInt32BE(count, 8);
  head.writeDoubleBE(write.modRevision);
  head.write(write.leaseId, 8, 'hex');
  head.writeUInt32BE(write.key.length, 16);
  return [order, Buffer.concat([head, write.key, write.value])];
}

function decode(entry: Buffer): Write {
  const keyEnd = HEAD_BYTES + entry.readUInt32BE(16);
  return {
    modRevision: entry.readDoubleBE() as Revision,
    leaseId: entry.toString('hex', 8, 16),
    key: entry.subarray(HEAD_BYTES, keyEnd),
    value: entry.subarray(keyEnd),
  };
}
