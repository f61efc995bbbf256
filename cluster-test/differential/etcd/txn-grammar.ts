/**
 * Generates `Txn` requests as etcd's own messages, so that they can hold what the store's types
 * cannot: negative numbers, unknown enum values, empty operations and mismatched operands.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Random } from '../../../base/ports/random';
import type { KeyValue, Revision } from '../../../store';
import type { Compare, Given, Of, RangeRequest } from '../../../store/etcd/proto';
import type { RequestOp, TxnRequest } from '../../../store/etcd/proto';
import { toBytes } from './request';

export type TxnCase = Given<TxnRequest>;
export type OperationCase = Given<RequestOp>;
export type CompareCase = Given<Of<typeof Compare>>;
type RangeCase = Given<Of<typeof RangeRequest>>;

/** The state of the stores, near which a request's numbers lie. */
export interface Surroundings {
  readonly revision: number;
  readonly compactRevision: number;
  readonly pairs: readonly KeyValue[];
}

/** etcd's sort is stable up to 12 items, so even the order of ties can be compared. */
const KEYS = ['\0', '\0\0', 'a', 'a\0', 'aa', 'ab', 'b', 'b\xff', 'c', 'd', '\xff', '\xff\xff'];
const VALUES = ['', 'x', 'x\0', 'y', 'z', '\xff'];
/** The last two are negative in etcd. */
export const LEASE_IDS = [
  '0000000000000001',
  '0020000000000001',
  '7fffffffffffffff',
  '8000000000000000',
  'ffffffffffffffff',
];
const ODD_NUMBERS = [-1, -2, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER, 2 ** 32];
const NUMBER_TARGETS = ['version', 'createRevision', 'modRevision'] as const;
const BOUNDS = ['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'];
const DEPTH_MAX = 3;

/** Draws a transaction. About half are valid; most of the others have a single fault. */
export function drawTxnCase(random: Random, surroundings: Surroundings): TxnCase {
  const grammar = new Grammar(random, surroundings);
  return random.below(50) === 0 ? grammar.largeTxn() : grammar.txn(0);
}

class Grammar {
  readonly #random: Random;
  readonly #around: Surroundings;
  /** One choice in this many is invalid or odd. */
  readonly #faultOdds: number;
  /** The share of writes among the operations, in tenths. */
  readonly #writes: number;

  constructor(random: Random, surroundings: Surroundings) {
    this.#random = random;
    this.#around = surroundings;
    this.#faultOdds = random.pick([1_000, 1_000, 100, 30, 10]);
    this.#writes = random.pick([0, 2, 4, 4, 7]);
  }

  txn(depth: number): TxnCase {
    const lengthMax = depth === 0 ? 6 : 3;
    const operation = (): OperationCase => this.#operation(depth);
    return {
      compare: this.#list(this.#random.pick([0, 1, 1, 1, 2, 3]), () => this.#compare()),
      success: this.#list(this.#random.below(lengthMax + 1), operation),
      failure: this.#list(this.#random.below(lengthMax + 1), operation),
    };
  }

  /** Has about 128 operations, the limit, as etcd counts them. */
  largeTxn(): TxnCase {
    const length = 120 + this.#random.below(11);
    const short = this.txn(DEPTH_MAX - 1);
    const read = (): OperationCase => ({ requestRange: { key: toBytes('a') } });
    const long = this.#random.pick<TxnCase>([
      { ...short, compare: this.#list(length, () => ({ key: toBytes('e') })) },
      { ...short, success: [...(short.success ?? []), ...this.#list(length - 2, read)] },
      { ...short, failure: [...this.#list(length - 2, read), ...(short.failure ?? [])] },
    ]);
    if (this.#isRare(2)) return long;
    const outer = this.txn(DEPTH_MAX);
    return { ...outer, success: [...(outer.success ?? []), { requestTxn: long }] };
  }

  #operation(depth: number): OperationCase {
    if (this.#isFaulty() && this.#isRare(4)) return {};
    if (depth < DEPTH_MAX && this.#isRare(7)) return { requestTxn: this.txn(depth + 1) };
    if (this.#random.below(10) >= this.#writes) return { requestRange: this.#range() };
    const prevKv = this.#isRare(2);
    if (this.#isRare(4)) return { requestDeleteRange: { ...this.#keys(3), prevKv } };
    const ignoreValue = this.#isRare(12);
    const ignoreLease = this.#isRare(12);
    const hasValue = !ignoreValue || this.#isFaulty();
    const hasLease = ignoreLease ? this.#isFaulty() : this.#isRare(4);
    const value = toBytes(hasValue ? this.#random.pick(VALUES) : '');
    const leaseId = hasLease ? this.#random.pick(LEASE_IDS) : NO_ID;
    return { requestPut: { key: this.#key(), value, leaseId, prevKv, ignoreValue, ignoreLease } };
  }

  #range(): RangeCase {
    const isSorted = this.#isRare(2);
    const bounds = this.#isRare(3) ? BOUNDS.filter(() => this.#isRare(3)) : [];
    return {
      ...this.#keys(1.3),
      ...(this.#isRare(3) && { revision: this.#readRevision() as Revision }),
      ...(this.#isRare(2) && { limit: this.#orOdd(this.#random.below(6)) }),
      // Only known values, because etcd checks them only from 3.6 on.
      ...(isSorted && { sortOrder: this.#random.below(3), sortTarget: this.#random.below(5) }),
      ...Object.fromEntries(bounds.map((name) => [name, this.#near('modRevision')])),
      keysOnly: this.#isRare(4),
      countOnly: this.#isRare(8),
      serializable: this.#isRare(4),
    };
  }

  #readRevision(): number {
    const { revision, compactRevision } = this.#around;
    if (this.#isFaulty()) {
      return this.#random.pick([revision + 1, revision + 2, compactRevision - 1, ...ODD_NUMBERS]);
    }
    const between = compactRevision + this.#random.below(revision - compactRevision + 1);
    return this.#random.pick([revision, compactRevision, between, between]);
  }

  #compare(): CompareCase {
    const keys = this.#keys(3);
    const result = this.#isFaulty() ? this.#random.pick([4, -1]) : this.#random.below(4);
    const target = this.#random.below(5);
    // An operand of another target, or none, counts as zero.
    const operand = this.#operand(this.#isFaulty() ? this.#random.below(6) : target, keys.key);
    return { ...keys, result, target: this.#isFaulty() ? 5 : target, ...operand };
  }

  #operand(target: number, key: Uint8Array): CompareCase {
    const name = NUMBER_TARGETS[target];
    if (name !== undefined) return { [name]: this.#near(name, this.#isRare(4) ? undefined : key) };
    if (target === 3) return { value: toBytes(this.#random.pick(VALUES)) };
    return target === 4 ? { leaseId: this.#random.pick([NO_ID, NO_ID, ...LEASE_IDS]) } : {};
  }

  /** A number at or beside that of `key`, or of any pair. */
  #near(name: (typeof NUMBER_TARGETS)[number], key = this.#key()): number {
    const pair = this.#around.pairs.find((each) => Buffer.compare(each.key, key) === 0);
    return this.#orOdd((pair?.[name] ?? 0) + this.#random.pick([0, 0, 0, -1, 1]));
  }

  #orOdd(number: number): number {
    return this.#isFaulty() ? this.#random.pick(ODD_NUMBERS) : number;
  }

  /** One time in `odds` a range, which may be open, empty or inverted. */
  #keys(odds: number): { readonly key: Uint8Array; readonly rangeEnd?: Uint8Array } {
    const key = this.#key();
    if (this.#random.unit() * odds >= 1) return { key };
    if (this.#isRare(4)) return { key, rangeEnd: toBytes('\0') };
    const other = this.#key();
    const isKept = Buffer.compare(key, other) < 0 || this.#isRare(5);
    return isKept ? { key, rangeEnd: other } : { key: other, rangeEnd: key };
  }

  #key(): Uint8Array {
    return toBytes(this.#isFaulty() && this.#isRare(4) ? '' : this.#random.pick(KEYS));
  }

  #list<T>(length: number, draw: () => T): T[] {
    return Array.from({ length }, draw);
  }

  #isFaulty(): boolean {
    return this.#isRare(this.#faultOdds);
  }

  #isRare(odds: number): boolean {
    return this.#random.below(odds) === 0;
  }
}
