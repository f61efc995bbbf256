/** Evaluates a read-only transaction as apply would, but concurrently with applies. */
import { unreachable } from '../../../base/assert';
import type { EngineSnapshot, KvEngine } from '../../engine';
import type { Txn, TxnResult } from '../../kv';
import {
  evaluateTxn,
  StagedState,
  type AppliedRecord,
  type Encoders,
  type RecordSink,
  type StateSource,
} from '../../mvcc';
import { fetchReadSet } from '../apply/fetch-read-set';
import type { RangeReader } from './range-reader';

/** A consistent view of the state to read. */
export interface ReadTxnState {
  readonly engine: KvEngine;
  /** The caller holds it until the end. */
  readonly snapshot: EngineSnapshot;
  readonly ranges: RangeReader;
  readonly source: StateSource;
  readonly base: AppliedRecord;
  readonly encoders: Encoders;
}

const NO_SINK: RecordSink = {
  put: () => unreachable('a transaction that only reads writes no record'),
  delete: () => unreachable('a transaction that only reads deletes no record'),
};

/** Evaluates a read-only transaction. Rejects with the same error as apply would return. */
export async function readTxn(txn: Txn, state: ReadTxnState): Promise<TxnResult> {
  const { source, base, encoders } = state;
  const readSet = await fetchReadSet([{ kind: 'txn', txn }], state, base);
  const staged = new StagedState({ base, source, readSet, sink: NO_SINK, encoders });
  const evaluated = evaluateTxn(staged, txn);
  if ('failure' in evaluated) throw evaluated.failure;
  return evaluated.result;
}
