/**
 * What one command reads. The index has the changes of the batch's earlier commands, and the batch
 * has their values. No removal runs beside an apply.
 */
import type { Steps } from '../../../base/async/steps';
import type { KeyValue, Revision } from '../../kv';
import type { StagedState, TxnSource } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { walkRange } from '../read/range-walk';
import type { RecordReader } from '../read/record-reader';
import type { TurnBudget } from '../read/turn-budget';

/** What a batch's commands work with. */
export interface BatchTools {
  /** Knows the batch's own records too. */
  readonly records: RecordReader;
  readonly tuning: StoreTuning;
  readonly budget: Pick<TurnBudget, 'isDueAfter' | 'pause'>;
}

/** What passing a key costs, in bytes of values. */
export const KEY_WORK_BYTES = 256;

/** The state before one command. Valid until that command stages a change. */
export class CommandSource implements TxnSource {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly #state: StagedState;
  readonly #tools: BatchTools;

  constructor(state: StagedState, tools: BatchTools) {
    this.revision = state.revision;
    this.compactRevision = state.compactRevision;
    this.#state = state;
    this.#tools = tools;
  }

  get ranges(): TxnSource['ranges'] {
    const state = this.#state;
    const { index } = state;
    const { records, tuning } = this.#tools;
    const source = { index, records, tuning };
    return {
      count: (range, revision) =>
        Promise.resolve({ revision, count: index.count(range, revision) }),
      walk: (range, revision, take, keysOnly, candidates) =>
        walkRange(source, { range, revision, keysOnly, candidates }, (pair) => {
          state.readBytes += KEY_WORK_BYTES + pair.value.length;
          return take(pair);
        }),
    };
  }

  hasLease(leaseId: string): boolean {
    return this.#state.lease(leaseId) !== undefined;
  }

  *get(key: Uint8Array, revision: Revision, keysOnly = false): Steps<KeyValue | undefined> {
    const version = this.#state.index.find(key, revision);
    if (version === undefined) return undefined;
    if (keysOnly && version.pair !== undefined) return version.pair;
    const { records, budget } = this.#tools;
    const keyValue = yield* records.one(version);
    this.#state.readBytes += version.bytes;
    if (budget.isDueAfter(keyValue)) yield budget.pause;
    return keyValue;
  }
}
