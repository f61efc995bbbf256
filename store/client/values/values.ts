/** A typed view of a prefix, and transactions across views. See docs/store/library.md. */
import { checkArgument, checkFields, FUNCTION } from '../../../base/arguments/check-fields';
import { prepareRejections } from '../../../base/async/rejections';
import { utf8 } from '../../../base/encoding/bytes';
import type { Clock } from '../../../base/ports/clock';
import type { Kv, Revision } from '../../kv';
import { REQUEST_RULES, type RequestOptions } from '../options';
import { pagesOf } from '../pages';
import {
  EXPIRY_RULES,
  FOLLOW_RULES,
  followedRange,
  queriedRange,
  QUERY_RULES,
  SET_RULES,
  toAttemptOptions,
  toExpiry,
  TRANSACTION_RULES,
  VIEW_RULES,
  WATCH_RULES,
} from './arguments';
import type { Attempt } from './attempt';
import { liveValues, watchValues, type Source } from './feeds';
import { isThenable, TEXT, ValueFormat } from './format';
import { RoundedIntegers } from './rounded-integers';
import type { Transactions, Work } from './transactions';
import type {
  EntryQuery,
  ExpiryOptions,
  Feed,
  FollowOptions,
  LiveState,
  SetOptions,
  TransactionOptions,
  ValueChange,
  ValueEntry,
  ValuesOptions,
} from './contract';

const NO_RESULT =
  'update: "change" returned undefined. Return the new value. To remove the key, call delete, ' +
  'or tx.delete in a transaction.';

/** The reads of `getMany` that are in flight together. */
const READS_AT_ONCE = 256;

/** What the views of one client share. */
export interface ValuesHost {
  readonly kv: Pick<Kv, 'list' | 'watch'>;
  readonly clock: Clock;
  readonly closing: AbortSignal;
  readonly transactions: Transactions;
}

/** Reads at one revision, and collects writes. It is valid until its function returns. */
export interface Transaction {
  /** Sees the transaction's own writes. */
  get<Value, Input>(view: Values<Value, Input>, key: string): Promise<Value | undefined>;
  /** An invalid value rejects the whole transaction. */
  set<Value, Input>(
    view: Values<Value, Input>,
    key: string,
    value: NoInfer<Input>,
    options?: ExpiryOptions,
  ): void;
  delete<Value, Input>(view: Values<Value, Input>, key: string): void;
}

/** For transactions, which get views as arguments. */
const internals = new WeakMap<object, { host: ValuesHost; format: ValueFormat<unknown> }>();

/** The keys under a prefix. Reads return `Value`; writes take `Input`, which a schema converts. */
export class Values<Value, Input = Value> {
  readonly prefix: string;
  readonly #host: ValuesHost;
  readonly #format: ValueFormat<Value>;

  static {
    const names = ['get', 'getMany', 'set', 'delete', 'update', 'list'] as const;
    prepareRejections(this.prototype, names, (view) => view.#host.clock);
  }

  /** @internal Users call `store.values`. */
  constructor(host: ValuesHost, prefix: string, options: ValuesOptions<Value, Input>) {
    checkArgument('values', 'prefix', prefix, TEXT);
    const checked = checkFields('values', options, VIEW_RULES);
    this.prefix = prefix;
    this.#host = host;
    this.#format = new ValueFormat(prefix, checked);
    internals.set(this, { host, format: this.#format });
  }

  /** Undefined if the key does not exist. */
  async get(key: string, options: RequestOptions = {}): Promise<Value | undefined> {
    checkFields('get', options, REQUEST_RULES);
    const path = this.#format.pathOf('get', key);
    return read(this.#host.transactions.begin(options), this.#format, path);
  }

  /** The value of each key, all at one revision. */
  async getMany(
    keys: readonly string[],
    options: RequestOptions = {},
  ): Promise<(Value | undefined)[]> {
    checkArgument('getMany', 'keys', keys, { expected: 'an array', accepts: Array.isArray });
    checkFields('getMany', options, REQUEST_RULES);
    const paths = Array.from(keys, (key) => this.#format.pathOf('getMany', key));
    return this.#host.transactions.run(toAttemptOptions(options), async (attempt) => {
      const values: (Value | undefined)[] = [];
      while (values.length < paths.length) {
        const part = paths.slice(values.length, values.length + READS_AT_ONCE);
        values.push(...(await Promise.all(part.map((path) => read(attempt, this.#format, path)))));
      }
      return values;
    });
  }

  /** Creates or overwrites a key. Without an option for its expiry, it becomes permanent. */
  async set(
    key: string,
    value: Input,
    options: SetOptions = {},
  ): Promise<{ readonly revision: Revision }> {
    const expiry = toExpiry('set', options, SET_RULES);
    const path = this.#format.pathOf('set', key);
    const { transactions } = this.#host;
    const attemptOptions = toAttemptOptions(options);
    let attempt = transactions.begin(attemptOptions);
    const bytes = this.#format.encode(path, value);
    for (;;) {
      attempt.write(path, bytes, expiry);
      const { succeeded, revision } = await attempt.commit();
      if (succeeded) return { revision };
      // With `keepTtl`, the key was created or deleted meanwhile.
      attempt = transactions.begin(attemptOptions);
    }
  }

  /** Resolves with whether the key existed. */
  async delete(key: string, options: TransactionOptions = {}): Promise<boolean> {
    checkFields('delete', options, TRANSACTION_RULES);
    const attempt = this.#host.transactions.begin(options);
    attempt.write(this.#format.pathOf('delete', key), undefined);
    const [result] = (await attempt.commit()).results;
    return result?.kind === 'deleteRange' && result.deleted > 0;
  }

  /**
   * Replaces a value with what `change` returns, and resolves with the new value. After a conflict,
   * `change` runs again. It gets undefined if there is no key, and may return that only then. The
   * key keeps its expiry by default.
   */
  update(
    key: string,
    change: (current: Value | undefined) => Input | Promise<Input>,
    options?: SetOptions,
  ): Promise<Value>;
  update(
    key: string,
    change: (current: Value | undefined) => Input | undefined | Promise<Input | undefined>,
    options?: SetOptions,
  ): Promise<Value | undefined>;
  async update(
    key: string,
    change: (current: Value | undefined) => unknown,
    options: SetOptions = {},
  ): Promise<Value | undefined> {
    checkArgument('update', 'change', change, FUNCTION);
    const expiry = toExpiry('update', options, SET_RULES);
    const format = this.#format;
    const path = format.pathOf('update', key);
    const { keepTtl = expiry.ttlSeconds === undefined && expiry.leaseId === undefined } = expiry;
    const work: Work<Value | undefined> = async (attempt, invoke) => {
      const current = await attempt.get(path);
      const rounded = new RoundedIntegers();
      const value = current && (await format.decode(path, current, rounded));
      const write = (next: unknown): void => {
        if (next === undefined && current !== undefined) throw new TypeError(NO_RESULT);
        const bytes = next === undefined ? undefined : format.encodeAfter(rounded, path, next);
        attempt.write(path, bytes, { ...expiry, keepTtl });
      };
      await invoke(() => {
        const next = change(value);
        // An `await` would let another update's function change the same object first.
        if (isThenable(next)) return Promise.resolve(next).then(write);
        write(next);
        return undefined;
      });
      return readCopy(attempt, format, path);
    };
    return this.#host.transactions.update(path, toAttemptOptions(options), work);
  }

  /** The selected entries in key order, all at one revision. */
  async list(query: EntryQuery = {}): Promise<ValueEntry<Value>[]> {
    checkFields('list', query, QUERY_RULES);
    const entries: ValueEntry<Value>[] = [];
    for await (const entry of this.#entries(query)) entries.push(entry);
    return entries;
  }

  /** Like `list`, but it reads page by page. */
  iterate(query: EntryQuery = {}): AsyncIterable<ValueEntry<Value>> {
    return this.#entries(checkFields('iterate', query, QUERY_RULES));
  }

  /** Every change from now on, or from `startRevision`. It fails if that history is compacted. */
  watch(
    options: FollowOptions & { readonly startRevision?: number | undefined } = {},
  ): Feed<ValueChange<Value>> {
    checkFields('watch', options, WATCH_RULES);
    const { startRevision = 0, signal } = options;
    return watchValues(this.#sourceOf('watch', options), startRevision as Revision, signal);
  }

  /** The current entries, and then every change. It recovers from compaction by itself. */
  live(options: FollowOptions = {}): Feed<LiveState<Value>> {
    checkFields('live', options, FOLLOW_RULES);
    return liveValues(this.#sourceOf('live', options), options.signal);
  }

  #sourceOf(caller: string, options: FollowOptions): Source<Value> {
    const range = followedRange(caller, this.prefix, options);
    return { ...this.#host, format: this.#format, range };
  }

  async *#entries(query: EntryQuery): AsyncGenerator<ValueEntry<Value>, void> {
    const { after, reverse = false, signal, limit } = query;
    const range = queriedRange(this.prefix, query);
    let left = limit ?? Infinity;
    if (range === undefined || left === 0) return;
    const pages = pagesOf(this.#host.kv, range, {
      reverse,
      ...(signal !== undefined && { signal }),
      ...(after !== undefined && { after: utf8(this.prefix + after) }),
      ...(limit !== undefined && { pageSize: limit }),
    });
    for await (const { keyValues } of pages) {
      for (const keyValue of keyValues) {
        const entry = await this.#format.entryOf(keyValue);
        if (entry === undefined) continue;
        yield entry;
        if (--left === 0) return;
      }
    }
  }
}

/** Implements `store.transaction`. */
export async function transact<T>(
  host: ValuesHost,
  work: (transaction: Transaction) => T | Promise<T>,
  options: TransactionOptions,
): Promise<T> {
  checkArgument('transaction', 'work', work, FUNCTION);
  checkFields('transaction', options, TRANSACTION_RULES);
  const formatOf = <Value, Input>(view: Values<Value, Input>): ValueFormat<Value> => {
    const found = internals.get(view);
    if (found?.host === host) return found.format as ValueFormat<Value>;
    throw new TypeError('transaction: "view" must come from values() of the same client');
  };
  const transactionOf = (attempt: Attempt, rounded: RoundedIntegers): Transaction => ({
    get: async (view, key) =>
      readCopy(attempt, formatOf(view), formatOf(view).pathOf('get', key), rounded),
    set: (view, key, value, given = {}) => {
      const expiry = toExpiry('set', given, EXPIRY_RULES);
      const path = formatOf(view).pathOf('set', key);
      attempt.write(path, formatOf(view).encodeAfter(rounded, path, value), expiry);
    },
    delete: (view, key) => attempt.write(formatOf(view).pathOf('delete', key), undefined),
  });
  return host.transactions.run(toAttemptOptions(options), (attempt, invoke) =>
    invoke(() => work(transactionOf(attempt, new RoundedIntegers()))),
  );
}

async function read<Value>(
  attempt: Attempt,
  format: ValueFormat<Value>,
  path: string,
): Promise<Value | undefined> {
  const stored = await attempt.get(path);
  return stored && format.decode(path, stored);
}

/** For bytes that the attempt still needs. A codec may change them, or hand them out. */
async function readCopy<Value>(
  attempt: Attempt,
  format: ValueFormat<Value>,
  path: string,
  rounded?: RoundedIntegers,
): Promise<Value | undefined> {
  const stored = await attempt.get(path);
  return stored && format.decode(path, Buffer.from(stored), rounded);
}
