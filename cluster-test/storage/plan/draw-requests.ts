/** Draws the writes and reads of one plan, on the keys and value sizes that its seed has chosen. */
import type { Random } from '../../../base/ports/random';
import {
  ALL,
  MEMBER_ID,
  NO_LEASE,
  type Command,
  type Compare,
  type Operation,
} from '../model/plain';
import type { Range, RangeOrKey, Selection, Txn } from '../model/plain';
import { valueToken, type Read, type Watch } from './plan';

/** The data of one plan. */
export interface Shape {
  readonly keyCount: number;
  readonly valueBytesMax: number;
  /** Whether keys may end in bytes that need an escape, or are not UTF-8. */
  readonly hasBinaryKeys: boolean;
}

export const LEASES = ['00000000000000a1', '00000000000000a2', '00000000000000a3'];
const USERS = ['ann', 'bob'];
const BINARY_ENDS = ['', '\0', '\0\0', '\xff'];
const TEXT_ENDS = ['', '/', '/x', 'z'];

/** Calls one of the functions, each as often as its weight says. */
export function choose<T>(random: Random, choices: readonly (readonly [number, () => T])[]): T {
  let left = random.unit() * choices.reduce((sum, [weight]) => sum + weight, 0);
  const [, make] = choices.find(([weight]) => (left -= weight) < 0) as (typeof choices)[number];
  return make();
}

export class Requests {
  readonly #random: Random;
  readonly #shape: Shape;
  #values = 0;

  constructor(random: Random, shape: Shape) {
    this.#random = random;
    this.#shape = shape;
  }

  command(): Command {
    const random = this.#random;
    const leaseId = random.pick(LEASES);
    const withPrevious = this.#isSo(0.3);
    return choose<Command>(random, [
      [8, () => this.#put(this.#key(), this.#lease())],
      [6, () => this.fill()],
      [5, () => ({ kind: 'txn', txn: this.#txn(() => this.#operation(2)) })],
      [3, () => this.#deleteSome()],
      [2, () => ({ kind: 'deleteRange', range: this.#range(), withPrevious })],
      [2.5, () => ({ kind: 'leaseGrant', leaseId, ttlSeconds: 60 })],
      [0.7, () => ({ kind: 'leaseRevoke', leaseId })],
      [0.3, () => ({ kind: 'leaseExpire', term: 1, leaseIds: LEASES.slice(random.below(3)) })],
      [2, () => this.tableChange()],
    ]);
  }

  /** Changes the users, the members or the sessions. */
  tableChange(): Command {
    const random = this.#random;
    const user = random.pick(USERS);
    const number = ++this.#values;
    const passwordHash = `hash ${number}`;
    return random.pick<Command>([
      { kind: 'auth', change: { kind: 'userAdd', user, passwordHash } },
      { kind: 'auth', change: { kind: 'userChangePassword', user, passwordHash } },
      { kind: 'auth', change: { kind: 'userDelete', user } },
      { kind: 'memberMove', memberId: MEMBER_ID, address: `moved:${number}` },
      // No plan opens so many that one is evicted.
      { kind: 'openSession', token: number, sessionsMax: 1_000 },
    ]);
  }

  /** Neighbouring or scattered keys on one lease, or on none. */
  fill(leaseId = this.#lease()): Command {
    const success = this.#someKeys().map((key) => this.#put(key, leaseId));
    return { kind: 'txn', txn: { compare: [], success, failure: [] } };
  }

  /** Gives a few keys long histories, and may then delete them. */
  churn(): Command[] {
    const keys = this.#someKeys().slice(0, 1 + this.#random.below(8));
    const rounds = Array.from({ length: 4 + this.#random.below(30) }, () =>
      keys.map((key) => this.#put(key, NO_LEASE, 40)),
    );
    const ending = keys.filter(() => this.#isSo(0.3)).map((key) => this.#delete({ key }));
    return [...rounds, ending].map((success) => ({
      kind: 'txn',
      txn: { compare: [], success, failure: [] },
    }));
  }

  compaction(): Command {
    return { kind: 'compact', revision: this.#revision() || -2 };
  }

  read(): Read {
    const random = this.#random;
    const range = this.#range();
    const revision = this.#revision();
    const age = random.pick([1, 1, 1.5, random.unit(), random.unit()]);
    const limit = 1 + random.below(30);
    return choose<Read>(random, [
      [4, () => ({ kind: 'get', key: this.#key(), revision })],
      [4, () => ({ kind: 'count', range, revision })],
      [6, () => ({ kind: 'list', range, revision, withCount: this.#isSo(0.5), ...this.#wanted() })],
      [1, () => ({ kind: 'pages', range, revision, limit })],
      [1, () => ({ kind: 'readTxn', txn: this.#txn(() => this.#rangeRead()) })],
      [1, () => ({ kind: 'leaseKeys', leaseId: random.pick(LEASES) })],
      [0.6, () => ({ kind: 'hash', revision })],
      [0.8, () => ({ kind: 'sizes', range, isHistory: this.#isSo(0.5) })],
      [1.5, () => ({ kind: 'retainedList', range, age, limit: random.pick([limit, 1_000]) })],
      [0.8, () => ({ kind: 'retainedEvents', range, age, noPuts: this.#isSo(0.4) })],
    ]);
  }

  watch(): Watch {
    const range = this.#range();
    return {
      // The store rejects a watch of an empty range.
      range: range.start === range.end ? ALL : range,
      revision: this.#revision(),
      noPuts: this.#isSo(0.15),
      noDeletes: this.#isSo(0.15),
      fragments: this.#isSo(0.5),
    };
  }

  #isSo(share: number): boolean {
    return this.#random.unit() < share;
  }

  /** Keys share prefixes, and sort as their numbers do. */
  #key(number = this.#random.below(this.#shape.keyCount)): string {
    const ends = this.#shape.hasBinaryKeys ? BINARY_ENDS : TEXT_ENDS;
    const name = String(Math.floor(number / ends.length)).padStart(3, '0');
    return `/${name}${ends[number % ends.length] as string}`;
  }

  #someKeys(): string[] {
    const { keyCount } = this.#shape;
    const first = this.#random.below(keyCount);
    const stride = this.#random.pick([1, 1, 2, 5]);
    const count = 1 + this.#random.below(Math.min(keyCount, 48));
    const keys = Array.from({ length: count }, (_, i) =>
      this.#key((first + i * stride) % keyCount),
    );
    return [...new Set(keys)];
  }

  #range(): Range {
    if (this.#isSo(0.15)) return ALL;
    const { keyCount } = this.#shape;
    const first = this.#random.below(keyCount);
    const end = first + this.#random.below(this.#random.pick([4, keyCount >> 1, keyCount]));
    return { start: this.#key(first), end: end < keyCount ? this.#key(end) : undefined };
  }

  #target(): RangeOrKey {
    return this.#isSo(0.4) ? { key: this.#key() } : this.#range();
  }

  /** See `resolve`. */
  #revision(): number {
    const random = this.#random;
    return random.pick([0, 0, -1 - random.below(4), -2 - random.below(20), 1 + random.below(1e6)]);
  }

  #lease(): string {
    return this.#isSo(0.6) ? NO_LEASE : this.#random.pick(LEASES);
  }

  #put(key: string, leaseId: string, bytesMax = this.#shape.valueBytesMax): Command & Operation {
    const value = valueToken(++this.#values, this.#random.below(bytesMax));
    return { kind: 'put', key, value, leaseId, withPrevious: this.#isSo(0.3) };
  }

  #delete(range: RangeOrKey): Operation {
    return { kind: 'deleteRange', range, withPrevious: this.#isSo(0.3) };
  }

  #deleteSome(): Command {
    const keys = this.#someKeys().slice(0, this.#random.pick([1, 3, 48]));
    const success = keys.map((key) => this.#delete({ key }));
    return { kind: 'txn', txn: { compare: [], success, failure: [] } };
  }

  #wanted(): { limit: number; keysOnly: boolean; selection?: Selection } {
    const random = this.#random;
    const sortBy = random.pick([
      'key',
      'key',
      'key',
      'key',
      'version',
      'modRevision',
      'value',
    ] as const);
    const bounds = this.#isSo(0.2) && { minModRevision: this.#revision() };
    const order = random.pick(['ascending', 'descending'] as const);
    return {
      limit: random.pick([0, 0, 1, 1 + random.below(30)]),
      keysOnly: this.#isSo(0.2),
      ...(this.#isSo(0.4) && { selection: { sortBy, order, ...bounds } }),
    };
  }

  #rangeRead(): Operation {
    const revision = this.#isSo(0.3) ? this.#revision() : 0;
    const countOnly = this.#isSo(0.2);
    return { kind: 'range', range: this.#target(), revision, countOnly, ...this.#wanted() };
  }

  #operation(depth: number): Operation {
    const put = this.#put(this.#key(), this.#lease());
    return choose<Operation>(this.#random, [
      [3, () => put],
      [0.5, () => ({ ...put, value: valueToken(0, 0), ignoreValue: true })],
      [0.5, () => ({ ...put, leaseId: NO_LEASE, ignoreLease: true })],
      [3, () => this.#rangeRead()],
      [1.5, () => this.#delete(this.#target())],
      [depth / 2, () => ({ kind: 'txn', txn: this.#txn(() => this.#operation(depth - 1)) })],
    ]);
  }

  #txn(operation: () => Operation): Txn {
    const some = <T>(make: () => T, limit: number): T[] =>
      Array.from({ length: this.#random.below(limit) }, make);
    const compare = some(() => this.#compare(), 3);
    return { compare, success: some(operation, 5), failure: some(operation, 4) };
  }

  #compare(): Compare {
    const random = this.#random;
    const operator = random.pick(['equal', 'notEqual', 'greater', 'less'] as const);
    const common = { range: this.#target(), operator };
    const target = random.pick(['version', 'createRevision', 'modRevision'] as const);
    return choose<Compare>(random, [
      [3, () => ({ ...common, target, number: random.below(random.pick([3, 60])) })],
      [1, () => ({ ...common, target: 'value', value: valueToken(random.below(9), 1) })],
      [1, () => ({ ...common, target: 'leaseId', leaseId: this.#lease() })],
    ]);
  }
}
