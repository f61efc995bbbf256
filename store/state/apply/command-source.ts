/**
 * What one command reads. Single keys come from the staged state, synchronously. Everything else
 * waits for the engine.
 */
import { waitFor, type Steps } from '../../../base/async/steps';
import type { KvEngine } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import type { StagedState, SweepQueue, TxnSource } from '../../mvcc';
import type { Pacer } from '../read/pacer';
import type { RangeReader } from '../read/range-reader';
import type { BatchLimits } from './batch-result';
import { requireInEngine } from './engine-lag';

/** The state before a batch. It does not change while the batch is staged. */
export interface StoredState {
  readonly engine: KvEngine;
  readonly ranges: RangeReader;
  readonly sweeps: SweepQueue;
  readonly limits: BatchLimits;
  readonly pacer: Pacer;
}

/** The state before one command. Valid until that command stages a change. */
export class CommandSource implements TxnSource {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly #ranges: RangeReader;
  readonly #state: StagedState;
  readonly #pacer: Pacer;

  constructor(state: StagedState, { ranges, pacer }: StoredState) {
    this.revision = state.revision;
    this.compactRevision = state.compactRevision;
    this.#ranges = ranges;
    this.#state = state;
    this.#pacer = pacer;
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
    const pacer = this.#pacer;
    if (revision !== this.revision) {
      const stored = this.#inEngine(revision);
      return yield* waitFor(() => pacer.get(key, stored));
    }
    const keyValue = this.#state.current(key)?.keyValue;
    if (pacer.isDueAfter(keyValue)) yield pacer.pause;
    return keyValue;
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
