/**
 * Evaluates a transaction on the state at one revision, by streaming its ranges. It changes
 * nothing, and holds only the result. It serves read-only transactions, gives a repeated write the
 * result that it had (S54), and prepares a write that is too large for one batch (S9). Its verdicts
 * must equal those of `mvcc/txn.ts`.
 */
import { bytesId } from '../../../base/encoding/bytes';
import { pairBytes } from '../../answer-size';
import type { StoreError } from '../../errors';
import { asRange, isInRange, subtractRanges, type RangeOrKey } from '../../key-range';
import type { Compare, KeyRange, KeyValue, Operation, OperationResult } from '../../kv';
import type { Revision, Txn, TxnResult } from '../../kv';
import {
  checkSteps,
  checkTxn,
  holdsFor,
  joinRanges,
  keepsSomething,
  pairPicker,
  type Decided,
} from '../../mvcc';
import { pacedGet, type PacedGet } from './paced-get';
import type { RangeReader } from './range-reader';

type Step<Kind> = Extract<Operation, { readonly kind: Kind }>;

/** The state that a transaction is evaluated on. Reads fail if it is compacted meanwhile. */
export interface TxnSource {
  readonly ranges: Pick<RangeReader, 'count' | 'get' | 'walk'>;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** Undefined if there is no such lease. */
  readonly lease: (leaseId: string) => unknown;
  /** The result is given up once its pairs exceed this size. */
  readonly answerBytesMax: number;
}

/** A put, or the deletion of all keys of a range that no earlier change has touched. */
export type TxnChange =
  Step<'put'> | { readonly kind: 'delete'; readonly range: KeyRange; readonly count: number };

/** What a transaction does, in order. `result` is undefined if it is too large. */
export type StreamedTxn =
  | { readonly changes: readonly TxnChange[]; readonly result: TxnResult | undefined }
  | { readonly failure: StoreError };

/** Determines the result and the changes of `txn`. */
export async function streamTxn(txn: Txn, source: TxnSource): Promise<StreamedTxn> {
  const invalid = checkTxn(txn);
  if (invalid !== undefined) return { failure: invalid };
  const stream = new TxnStream(source);
  const decided = await stream.decide(txn);
  const failure = checkSteps({ ...source, current: (key) => stream.kept(key) }, decided);
  return failure === undefined ? stream.run(decided) : { failure };
}

class TxnStream {
  readonly #source: TxnSource;
  readonly #pacedGet: PacedGet;
  readonly #changes: TxnChange[] = [];
  /** The keys that exist, among those of puts that keep a value or lease. */
  readonly #kept = new Set<string>();
  readonly #results: { revision: Revision }[] = [];
  #bytesLeft: number;

  constructor(source: TxnSource) {
    this.#source = source;
    this.#pacedGet = pacedGet(source.ranges);
    this.#bytesLeft = source.answerBytesMax;
  }

  kept(key: Uint8Array): true | undefined {
    return this.#kept.has(bytesId(key)) || undefined;
  }

  async decide(txn: Txn): Promise<Decided> {
    let succeeded = true;
    for (const compare of txn.compare) succeeded &&= await this.#holds(compare);
    const steps: Decided['steps'][number][] = [];
    for (const step of succeeded ? txn.success : txn.failure) {
      steps.push(step.kind === 'txn' ? await this.decide(step.txn) : step);
      if (step.kind !== 'put' || !keepsSomething(step)) continue;
      if ((await this.#get(step.key)) !== undefined) this.#kept.add(bytesId(step.key));
    }
    return { succeeded, steps };
  }

  async run(decided: Decided): Promise<StreamedTxn> {
    const result = await this.#run(decided);
    const changes = this.#changes;
    // Nested results also report the final revision of the whole transaction.
    if (changes.length > 0) for (const each of this.#results) each.revision = this.#main;
    return { changes, result: this.#bytesLeft < 0 ? undefined : result };
  }

  get #main(): Revision {
    return (this.#source.revision + 1) as Revision;
  }

  /** Every key of the range must satisfy the compare. An empty range is one missing key (S24). */
  async #holds(compare: Compare): Promise<boolean> {
    let count = 0;
    const holds = await this.#walk(compare.range, this.#source.revision, (keyValue) => {
      count += 1;
      return holdsFor(compare, keyValue);
    });
    return count === 0 ? holdsFor(compare, undefined) : holds;
  }

  async #run({ succeeded, steps }: Decided): Promise<TxnResult> {
    const results: OperationResult[] = [];
    for (const step of steps) {
      if ('steps' in step) results.push({ kind: 'txn', result: await this.#run(step) });
      else if (step.kind === 'put') results.push(await this.#put(step));
      else if (step.kind === 'range') results.push(await this.#range(step));
      else results.push(await this.#delete(step));
    }
    const result = { revision: this.#source.revision, succeeded, results };
    this.#results.push(result);
    return result;
  }

  async #put(step: Step<'put'>): Promise<OperationResult> {
    const previous = step.withPrevious ? await this.#get(step.key) : undefined;
    this.#changes.push(step);
    this.#bytesLeft -= pairBytes(previous);
    return { kind: 'put', previous };
  }

  async #delete({ range, withPrevious }: Step<'deleteRange'>): Promise<OperationResult> {
    const { revision } = this.#source;
    const previous: KeyValue[] = [];
    const take = (keyValue: KeyValue): boolean => {
      this.#bytesLeft -= pairBytes(keyValue);
      if (this.#bytesLeft >= 0) previous.push(keyValue);
      return this.#bytesLeft >= 0;
    };
    let deleted = 0;
    for (const part of this.#unchanged(range)) {
      const count = await this.#count(part, revision);
      if (count === 0) continue;
      if (withPrevious) await this.#walk(part, revision, take);
      this.#changes.push({ kind: 'delete', range: asRange(part), count });
      deleted += count;
    }
    return { kind: 'deleteRange', deleted, previous };
  }

  async #range(step: Step<'range'>): Promise<OperationResult> {
    const isLatest = step.revision === 0;
    const revision = isLatest ? this.#source.revision : step.revision;
    const parts = isLatest ? this.#withPuts(step.range) : [step.range];
    const picker = pairPicker({ ...step, bytesMax: this.#bytesLeft + 1 });
    let isPicking = !step.countOnly && this.#bytesLeft >= 0;
    let count = 0;
    for (const part of parts) {
      if ('kind' in part) {
        isPicking &&= picker.take(await this.#written(part));
        count += 1;
        continue;
      }
      let walked = 0;
      isPicking &&= await this.#walk(part, revision, (keyValue) => {
        walked += 1;
        return picker.take(keyValue);
      });
      count += isPicking ? walked : await this.#count(part, revision);
    }
    const picked = picker.finish();
    // Only the size can have ended a result before its limit.
    if (picked.more && picked.keyValues.length !== step.limit) this.#bytesLeft = -1;
    for (const keyValue of picked.keyValues) this.#bytesLeft -= pairBytes(keyValue);
    return { kind: 'range', ...picked, count };
  }

  /** The unchanged parts of a range and the puts between them, in key order. */
  #withPuts(range: RangeOrKey): (RangeOrKey | Step<'put'>)[] {
    const puts = this.#changes
      .filter((change) => change.kind === 'put')
      .filter(({ key }) => isInRange(key, asRange(range)));
    return [...this.#unchanged(range), ...puts].sort((a, b) =>
      Buffer.compare(asRange(a).start, asRange(b).start),
    );
  }

  /** The parts of a range that the steps so far have not changed. */
  #unchanged(range: RangeOrKey): RangeOrKey[] {
    const changed = this.#changes.map((each) => ('range' in each ? each.range : asRange(each)));
    const parts = subtractRanges(asRange(range), joinRanges(changed));
    return 'key' in range && parts.length > 0 ? [range] : parts;
  }

  async #written(put: Step<'put'>): Promise<KeyValue> {
    const previous = await this.#get(put.key);
    return {
      key: put.key,
      value: put.ignoreValue === true && previous !== undefined ? previous.value : put.value,
      createRevision: previous?.createRevision ?? this.#main,
      modRevision: this.#main,
      version: (previous?.version ?? 0) + 1,
      leaseId: put.ignoreLease === true && previous !== undefined ? previous.leaseId : put.leaseId,
    };
  }

  #get(key: Uint8Array, revision = this.#source.revision): Promise<KeyValue | undefined> {
    return this.#pacedGet(key, revision);
  }

  async #count(range: RangeOrKey, revision: Revision): Promise<number> {
    if ('key' in range) return (await this.#get(range.key, revision)) === undefined ? 0 : 1;
    return (await this.#source.ranges.count(range, revision)).count;
  }

  async #walk(
    range: RangeOrKey,
    revision: Revision,
    take: (keyValue: KeyValue) => boolean,
  ): Promise<boolean> {
    if (!('key' in range)) return this.#source.ranges.walk(range, revision, take);
    const keyValue = await this.#get(range.key, revision);
    return keyValue === undefined || take(keyValue);
  }
}
