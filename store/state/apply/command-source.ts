/**
 * What one command reads. Single keys come from the staged state, synchronously. Everything else
 * waits for the engine, unless the range cache has it.
 */
import { waitFor, type Steps } from '../../../base/async/steps';
import type { KvEngine } from '../../engine';
import { isEmptyRange, isInRange } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import type { CurrentRecord, StagedState, SweepQueue, TxnSource } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { TurnBudget } from '../read/turn-budget';
import type { RangeReader } from '../read/range-reader';
import type { CurrentSource } from './current-source';
import { requireInEngine } from './engine-lag';
import type { KeyLookups } from './key-lookups';

/** The state before a batch. It does not change while the batch is staged. */
export interface StoredState {
  readonly engine: KvEngine;
  readonly ranges: RangeReader;
  readonly sweeps: SweepQueue;
  readonly tuning: StoreTuning;
  readonly budget: TurnBudget;
  readonly source: CurrentSource;
  readonly lookups: KeyLookups;
}

/** The state before one command. Valid until that command stages a change. */
export class CommandSource implements TxnSource {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly #state: StagedState;
  readonly #stored: StoredState;

  constructor(state: StagedState, stored: StoredState) {
    this.revision = state.revision;
    this.compactRevision = state.compactRevision;
    this.#state = state;
    this.#stored = stored;
  }

  get ranges(): TxnSource['ranges'] {
    const { ranges, budget } = this.#stored;
    return {
      count: async (range, revision) => {
        const count = this.#cached(range, revision)?.length;
        if (count !== undefined) return { revision, count };
        return ranges.count(range, this.#inEngine(revision, range));
      },
      walk: async (range, revision, take) => {
        const cached = this.#cached(range, revision);
        if (cached === undefined) return ranges.walk(range, this.#inEngine(revision, range), take);
        for (const { keyValue } of cached) {
          if (budget.isDueAfter(keyValue)) await budget.pause();
          if (!take(keyValue)) return false;
        }
        return true;
      },
    };
  }

  *prefetch(range: KeyRange): Steps<void> {
    if (isEmptyRange(range) || this.#cached(range, this.revision) !== undefined) return;
    const { engine, sweeps, source } = this.#stored;
    requireInEngine(this.#state, this.#stored.tuning, ({ key }) => isInRange(key, range));
    yield () => source.rangeCache.load(engine, sweeps, range);
  }

  hasLease(leaseId: string): boolean {
    return this.#state.lease(leaseId) !== undefined;
  }

  *get(key: Uint8Array, revision: Revision): Steps<KeyValue | undefined> {
    const { budget } = this.#stored;
    if (revision !== this.revision) {
      const stored = this.#inEngine(revision);
      return yield* waitFor(() => budget.get(key, stored));
    }
    const keyValue = this.#state.current(key)?.keyValue;
    if (budget.isDueAfter(keyValue)) yield budget.pause;
    return keyValue;
  }

  #cached(range: KeyRange, revision: Revision): readonly CurrentRecord[] | undefined {
    return revision === this.revision ? this.#stored.source.rangeCache.get(range) : undefined;
  }

  /** The revision at which the engine has the same pairs. */
  #inEngine(revision: Revision, range?: KeyRange): Revision {
    const state = this.#state;
    const { tuning } = this.#stored;
    if (revision <= state.baseRevision) return revision;
    // A batch does not keep the versions between its first and its last.
    if (range === undefined || revision < this.revision) requireInEngine(state, tuning);
    else requireInEngine(state, tuning, ({ key }) => isInRange(key, range));
    return state.baseRevision;
  }
}
