/**
 * Stages the changes of a verdict. Each deleted key gets a record as long as the command fits a
 * batch, and otherwise each range gets one (S9). Reads cannot tell, so each member may choose.
 */
import type { Steps } from '../../../base/async/steps';
import type { KeyRange } from '../../kv';
import { WriteTxn, type StagedState, type TxnChange } from '../../mvcc';
import { KEY_WORK_BYTES, type BatchTools } from './command-source';

/** The keys of a range, or those of a lease. */
type DeletedKeys = KeyRange | { readonly leaseId: string };

/** Stages a transaction's changes as one revision. */
export function* stageChanges(
  changes: readonly TxnChange[],
  state: StagedState,
  tools: BatchTools,
): Steps<void> {
  const { records, budget } = tools;
  let count = 0;
  for (const change of changes) count += change.kind === 'put' ? 1 : change.count;
  const write = new WriteTxn(state, count);
  let deletes: Deletes | undefined;
  for (const change of changes) {
    if (change.kind === 'put') {
      const old = change.ignoreValue === true && state.index.find(change.key, state.revision);
      const kept = old ? yield* records.one(old) : undefined;
      write.put(change, kept);
      if (kept === undefined) continue;
      state.readBytes += kept.value.length;
      if (budget.isDueAfter(kept)) yield budget.pause;
    } else if ('key' in change.range) write.delete(change.range.key);
    else yield* (deletes ??= new Deletes(state, tools)).stage(write, change.range, change.count);
  }
  write.commit();
}

/** Removes leases, and the keys of each in one revision and in key order (S45). Counts the keys. */
export function* stageLeaseEnds(
  leaseIds: ReadonlySet<string>,
  state: StagedState,
  tools: BatchTools,
): Steps<number> {
  const deletes = new Deletes(state, tools);
  let total = 0;
  for (const leaseId of leaseIds) {
    const count = state.index.countOfLease(leaseId);
    const write = new WriteTxn(state, count);
    if (count > 0) yield* deletes.stage(write, { leaseId }, count);
    write.commit();
    state.setLease(leaseId, undefined);
    total += count;
  }
  return total;
}

/** The deletes of several keys in one command. */
class Deletes {
  readonly #state: StagedState;
  readonly #tools: BatchTools;
  /** What may still be deleted key by key. */
  readonly #left: { keysMax: number; bytesMax: number };
  #keysInTurn = 0;

  constructor(state: StagedState, tools: BatchTools) {
    this.#state = state;
    this.#tools = tools;
    this.#left = { ...tools.tuning.batchLimits };
  }

  *stage(write: WriteTxn, keys: DeletedKeys, count: number): Steps<void> {
    const { budget, tuning } = this.#tools;
    this.#state.readBytes += KEY_WORK_BYTES * count;
    const listed = this.#list(keys, count);
    if (listed !== undefined) {
      for (const key of listed) write.delete(key);
      return;
    }
    const steps = write.deleteAll(keys, count);
    while (steps.next().done !== true) yield budget.pause;
    this.#keysInTurn += count;
    if (this.#keysInTurn < tuning.index.deletedPerTurn) return;
    this.#keysInTurn = 0;
    yield budget.pause;
  }

  /** The keys, unless they are too many or too long. */
  #list(keys: DeletedKeys, count: number): Uint8Array[] | undefined {
    const { index, revision } = this.#state;
    const left = this.#left;
    if (count > left.keysMax) return undefined;
    const all =
      'leaseId' in keys
        ? index.keysOfLease(keys.leaseId)
        : index.versions(keys, revision, { bytesMax: left.bytesMax }).map(({ key }) => key);
    const listed: Uint8Array[] = [];
    for (const key of all) {
      left.bytesMax -= key.length;
      if (left.bytesMax < 0) break;
      listed.push(key);
    }
    left.keysMax -= count;
    return listed.length === count ? listed : undefined;
  }
}
