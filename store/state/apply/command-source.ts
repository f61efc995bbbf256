/**
 * What one command reads. Single keys come from the staged state, synchronously. Everything else
 * waits for the engine.
 */
import { waitFor, type Steps } from '../../../base/async/steps';
import { bytesId } from '../../../base/encoding/bytes';
import type { KvEngine } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import type { CurrentRecord, StagedState, SweepQueue, TxnSource } from '../../mvcc';
import { Pacer } from '../read/pacer';
import type { RangeReader } from '../read/range-reader';
import type { BatchLimits } from './batch-result';
import { requireInEngine } from './engine-lag';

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
  readonly #ranges: RangeReader;
  readonly #state: StagedState;
  readonly #pacer: Pacer;
  /** Most transactions compare a key, and then change it. */
  #last: { readonly id: string; readonly record: CurrentRecord | undefined } | undefined;

  constructor(state: StagedState, ranges: RangeReader) {
    this.revision = state.revision;
    this.compactRevision = state.compactRevision;
    this.#ranges = ranges;
    this.#state = state;
    this.#pacer = new Pacer(ranges);
  }

  get ranges(): TxnSource['ranges'] {
    return {
      count: (range, revision) => this.#ranges.count(range, this.#inEngine(revision, range)),
      walk: (range, at, take) => this.#ranges.walk(range, this.#inEngine(at, range), take),
    };
  }

  hasLease(leaseId: string): boolean {
    return this.#state.lease(leaseId) !== undefined;
  }

  *get(key: Uint8Array, revision: Revision): Steps<KeyValue | undefined> {
    if (revision === this.revision) return (yield* this.record(key))?.keyValue;
    return yield* waitFor(() => this.#pacer.get(key, this.#inEngine(revision)));
  }

  *record(key: Uint8Array): Steps<CurrentRecord | undefined> {
    const id = bytesId(key);
    if (this.#last?.id === id) return this.#last.record;
    const record = this.#state.current(key, id);
    this.#last = { id, record };
    if (this.#pacer.isDueAfter(record?.keyValue)) yield () => this.#ranges.pause();
    return record;
  }

  /** The revision at which the engine has the same pairs. */
  #inEngine(revision: Revision, range?: KeyRange): Revision {
    const state = this.#state;
    if (revision <= state.baseRevision) return revision;
    // A batch does not keep the versions between its first and its last.
    if (range === undefined || revision < this.revision) requireInEngine(state);
    else requireInEngine(state, ({ key }) => isInRange(key, range));
    return state.baseRevision;
  }
}
