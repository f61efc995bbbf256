/**
 * Rebuilds the result of an applied transaction from history, for a client that repeats it.
 * Evaluation is deterministic, so the same transaction on the same keys gives the same result.
 * Its changes are discarded.
 */
import { bytesId } from '../../../base/encoding/bytes';
import { EMPTY_AUTH_TABLE } from '../../auth';
import type { KeyRange, KeyValue, Revision, Txn, TxnResult } from '../../kv';
import {
  EMPTY_MEMBER_TABLE,
  emptyApplied,
  evaluateTxn,
  joinRanges,
  makeEncoders,
  needsOfTxn,
  ReadSet,
  SessionTable,
  StagedState,
  type CurrentRecord,
  type RecordSink,
  type StateSource,
} from '../../mvcc';
import type { RangeReader } from './range-reader';

const DISCARD: RecordSink = { put: () => undefined, delete: () => undefined };

/** The history to read. */
export interface ReplayState {
  readonly ranges: RangeReader;
  compactRevision(): Revision;
}

/**
 * The result that `txn` had when it was applied to the state at `revision`. Rejects with
 * `STORE_COMPACTED` if history that it read is gone.
 */
export async function replayTxn(
  txn: Txn,
  revision: Revision,
  state: ReplayState,
): Promise<TxnResult> {
  const encoders = makeEncoders();
  const toRecord = (keyValue: KeyValue): CurrentRecord =>
    encoders.records.make({ ...keyValue, modSub: 0 });
  const compactRevision = state.compactRevision();
  const readSet = new ReadSet();
  for (const [at, ranges] of rangesByRevision(txn)) {
    // Only a branch that was not taken can name a future revision.
    if (at > revision || (at !== 0 && at !== revision && at < compactRevision)) continue;
    for (const range of joinRanges(ranges)) {
      const read = { revision: at === 0 ? revision : at, bytesMax: Infinity };
      const { keyValues } = await state.ranges.list(range, read);
      if (at === 0) readSet.addCurrent(range, keyValues.map(toRecord));
      else readSet.addPast(range, at, keyValues);
    }
  }
  const records = new Map<string, CurrentRecord>();
  for (const key of singleKeys(txn)) {
    const { keyValue } = await state.ranges.get(key, revision);
    if (keyValue !== undefined) records.set(bytesId(key), toRecord(keyValue));
  }
  // A put looks its key up even if a fetched range covers it, so `records` has every such key.
  const base = { ...emptyApplied(), revision, compactRevision };
  const source = sourceOf(records, revision);
  const staged = new StagedState({ base, source, readSet, sink: DISCARD, encoders });
  const evaluated = evaluateTxn(staged, txn);
  if ('failure' in evaluated) throw evaluated.failure;
  return evaluated.result;
}

function rangesByRevision(txn: Txn): ReadonlyMap<Revision, readonly KeyRange[]> {
  const needs = new Map<Revision, KeyRange[]>();
  needsOfTxn(txn, ({ range, revision }) => {
    needs.set(revision, [...(needs.get(revision) ?? []), range]);
  });
  return needs;
}

function* singleKeys({ compare, success, failure }: Txn): Iterable<Uint8Array> {
  for (const { range } of compare) if ('key' in range) yield range.key;
  for (const operation of [...success, ...failure]) {
    if (operation.kind === 'txn') yield* singleKeys(operation.txn);
    else if (operation.kind === 'put') yield operation.key;
    else if ('key' in operation.range) yield operation.range.key;
  }
}

function sourceOf(records: ReadonlyMap<string, CurrentRecord>, revision: Revision): StateSource {
  const sessions = new SessionTable();
  return {
    current: (_key, id) => records.get(id),
    // The transaction was not rejected, so its leases existed then.
    lease: (leaseId) => ({
      leaseId,
      ttlSeconds: 1,
      remainingSeconds: 1,
      grantedRevision: revision,
    }),
    members: () => EMPTY_MEMBER_TABLE,
    alarms: () => [],
    auth: () => EMPTY_AUTH_TABLE,
    sessions: () => sessions,
  };
}
