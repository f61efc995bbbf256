/**
 * Stages the changes of a verdict. Deleted records are loaded as long as they fit the batch, and
 * otherwise left to a sweep (S9). Both end in the same state, so each member may choose.
 */
import type { Steps } from '../../../base/async/steps';
import { keyAfter } from '../../../base/encoding/bytes';
import { chunksOf } from '../../engine';
import { asRange, isInRange } from '../../key-range';
import type { KeyRange } from '../../kv';
import { corrupt, decodeCurrent, WriteTxn } from '../../mvcc';
import type { CurrentRecord, StagedState, TxnChange } from '../../mvcc';
import { iterateCurrent } from '../read/current-column';
import { attachedKeyChunks } from './attached-keys';
import type { StoredState } from './command-source';
import { requireInEngine } from './engine-lag';
import { leasedKeys } from './leased-keys';

/** Stages a transaction's changes as one revision. */
export function* stageChanges(
  changes: readonly TxnChange[],
  state: StagedState,
  stored: StoredState,
): Steps<void> {
  const { budget } = stored;
  let deleted: DeletedRecords | undefined;
  for (const change of changes) {
    if (change.kind === 'delete')
      yield* (deleted ??= new DeletedRecords(stored)).load(change, state);
  }
  deleted?.finish(state);
  const write = new WriteTxn(state);
  for (const change of changes) {
    if (change.kind === 'put') {
      const previous = state.current(change.key);
      write.put(change, previous);
      if (!budget.isDueAfter(previous?.keyValue)) continue;
      // Hashes what is staged so far, instead of everything in the batch's last turn.
      state.stateHash();
      yield budget.pause;
    } else if (deleted?.fits === true) {
      for (const record of deleted.take(change.count)) write.delete(record);
    } else write.sweepRange(asRange(change.range), change.count);
  }
  write.commit();
}

/** Removes leases, and the keys of each in one revision and in key order (S45). Counts the keys. */
export async function stageLeaseEnds(
  leaseIds: ReadonlySet<string>,
  state: StagedState,
  stored: StoredState,
): Promise<number> {
  requireInEngine(state, stored.tuning, ({ leaseId }) => leaseIds.has(leaseId));
  const deleted = new DeletedRecords(stored);
  const counts = new Map<string, number>();
  for (const leaseId of leaseIds) counts.set(leaseId, await deleted.addAttached(leaseId));
  deleted.finish(state);
  let runsLeft = stored.tuning.batchLimits.keysMax;
  let total = 0;
  for (const [leaseId, loaded] of counts) {
    const write = new WriteTxn(state);
    if (deleted.fits) {
      for (const record of deleted.take(loaded)) write.delete(record);
      total += loaded;
    } else {
      const { count, runs } = await leasedKeys(leaseId, stored, runsLeft);
      if (runs === undefined) write.sweepLease(leaseId, count);
      for (const run of runs ?? []) {
        write.sweepRange({ start: run.start, end: keyAfter(run.last) }, run.count);
      }
      runsLeft -= runs?.length ?? 0;
      total += count;
    }
    write.commit();
    state.setLease(leaseId, undefined);
  }
  return total;
}

/** The records that one command deletes, in order. Loading stops at the limits of a batch. */
class DeletedRecords {
  readonly #stored: StoredState;
  readonly #records: CurrentRecord[] = [];
  #keys = 0;
  #bytes = 0;

  constructor(stored: StoredState) {
    this.#stored = stored;
  }

  get fits(): boolean {
    const { keysMax, bytesMax } = this.#stored.tuning.batchLimits;
    return this.#keys <= keysMax && this.#bytes <= bytesMax;
  }

  /** Counts keys before they are loaded. */
  reserve(count: number): boolean {
    this.#keys += count;
    return this.fits;
  }

  add(record: CurrentRecord | undefined): boolean {
    if (record === undefined) throw corrupt(this.#stored.engine.location, 'a key is missing');
    this.#records.push(record);
    this.#bytes += record.keyValue.key.length + record.keyValue.value.length;
    return this.fits;
  }

  /** Loads the records of one delete, if they fit. */
  *load({ range, count }: Extract<TxnChange, { kind: 'delete' }>, state: StagedState): Steps<void> {
    if (!this.reserve(count)) return;
    const { budget, source } = this.#stored;
    const atHand = 'key' in range ? [state.current(range.key)] : source.rangeCache.get(range);
    for (const record of atHand ?? []) {
      this.add(record);
      if (budget.isDueAfter(record?.keyValue)) yield budget.pause;
    }
    if (atHand !== undefined) return;
    const bounds = asRange(range);
    // It may have been counted in the cache, before a later operation displaced it.
    requireInEngine(state, this.#stored.tuning, ({ key }) => isInRange(key, bounds));
    yield () => this.addRange(bounds, count);
  }

  async addRange(range: KeyRange, count: number): Promise<void> {
    const { engine, sweeps } = this.#stored;
    let found = 0;
    for await (const chunk of chunksOf(iterateCurrent(engine, sweeps, range))) {
      for (const { key, value } of chunk) {
        if (!this.add(decodeCurrent(engine.location, key, value))) return;
      }
      found += chunk.length;
    }
    if (found !== count) throw corrupt(engine.location, `a range has ${found} of ${count} keys`);
  }

  /** Loads the records of a lease's keys. Resolves with their number, if they fit. */
  async addAttached(leaseId: string): Promise<number> {
    const { engine, sweeps, lookups } = this.#stored;
    const before = this.#keys;
    for await (const keys of attachedKeyChunks(engine, sweeps, leaseId)) {
      if (!this.reserve(keys.length)) break;
      if (!(await lookups.readEach(keys, (record) => this.add(record)))) break;
    }
    return this.#keys - before;
  }

  /** Ends the loading. A sweep finds only the keys that the engine has. */
  finish(state: StagedState): void {
    if (!this.fits) requireInEngine(state, this.#stored.tuning);
    state.readBytes += this.#bytes;
  }

  take(count: number): CurrentRecord[] {
    return this.#records.splice(0, count);
  }
}
