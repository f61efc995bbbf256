/**
 * What one command reads. Single keys come from the staged state, synchronously. Everything else
 * waits for the engine, which lacks the batch's changes: `stage-batch.ts` sees to it that there are
 * none then.
 */
import { waitFor, type Steps } from '../../../base/async/steps';
import { bytesId } from '../../../base/encoding/bytes';
import type { KvEngine } from '../../engine';
import type { KeyValue, Revision } from '../../kv';
import type { CurrentRecord, StagedState, SweepQueue, TxnSource } from '../../mvcc';
import { Pacer } from '../read/pacer';
import type { RangeReader } from '../read/range-reader';
import type { BatchLimits } from './batch-result';

/** The state before a batch. It does not change while the batch is staged. */
export interface StoredState {
  readonly engine: KvEngine;
  readonly ranges: RangeReader;
  readonly sweeps: SweepQueue;
  readonly limits: BatchLimits;
}

/** The state before one command. Valid until that command stages a change. */
export class CommandSource implements TxnSource {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly ranges: RangeReader;
  readonly #state: StagedState;
  readonly #pacer: Pacer;
  /** Most transactions compare a key, and then change it. */
  #last: { readonly id: string; readonly record: CurrentRecord | undefined } | undefined;

  constructor(state: StagedState, ranges: RangeReader) {
    this.revision = state.revision;
    this.compactRevision = state.compactRevision;
    this.ranges = ranges;
    this.#state = state;
    this.#pacer = new Pacer(ranges);
  }

  hasLease(leaseId: string): boolean {
    return this.#state.lease(leaseId) !== undefined;
  }

  *get(key: Uint8Array, revision: Revision): Steps<KeyValue | undefined> {
    if (revision === this.revision) return (yield* this.record(key))?.keyValue;
    return yield* waitFor(() => this.#pacer.get(key, revision));
  }

  *record(key: Uint8Array): Steps<CurrentRecord | undefined> {
    const id = bytesId(key);
    if (this.#last?.id === id) return this.#last.record;
    const record = this.#state.current(key, id);
    this.#last = { id, record };
    if (this.#pacer.isDueAfter(record?.keyValue)) yield () => this.ranges.pause();
    return record;
  }
}
