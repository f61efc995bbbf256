/**
 * One run of an optimistic transaction. It reads at the revision of its first read, collects its
 * writes, and commits them only if no key that it read has changed. Under a claim, it may move to
 * a later revision at which all its reads so far are still current.
 */
import { abortable } from '../../../base/async/abortable';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { hasCode } from '../../../base/error';
import { storeError } from '../../errors';
import type { Compare, KeyValue, Operation, Revision, Txn, TxnResult } from '../../kv';
import type { AbortableKvClient } from '../../wire';
import type { ExpiryLeases } from './expiry-leases';
import type { ExpiryOptions } from './contract';

/** A shared lease can be revoked by hand, or expire while a write waits for a leader. */
const LEASE_TRIES = 3;

/** What an attempt runs on. */
export interface AttemptOptions {
  /** The store, with requests that end when `signal` aborts. */
  readonly kv: Pick<AbortableKvClient, 'get' | 'txn'>;
  /** Sends the commit. Resolves with undefined if that has given way to a claim. */
  readonly commit: (txn: Txn) => Promise<TxnResult | undefined>;
  /** Adds a missing key to the call's claim, if there is one. Keys may share a promise. */
  readonly claim: (path: string) => Promise<void> | undefined;
  readonly leases: ExpiryLeases;
  readonly signal: AbortSignal | undefined;
  readonly fence: Compare | undefined;
}

/** A key as it was at a revision. */
export interface Read {
  readonly revision: Revision;
  readonly keyValue: (Pick<KeyValue, 'value' | 'modRevision'> & Partial<KeyValue>) | undefined;
}

type AtRevision = Promise<Pick<Read, 'revision'>>;

const GAVE_WAY: TxnResult = { revision: 0 as Revision, succeeded: false, results: [] };

interface Write extends ExpiryOptions {
  /** Undefined deletes the key. */
  readonly bytes: Promise<Uint8Array> | undefined;
}

/** Keys are whole, with the prefix of their view. */
export class Attempt {
  readonly #options: AttemptOptions;
  readonly #reads = new Map<string, Promise<Read>>();
  readonly #writes = new Map<string, Write>();
  readonly #contended = new Set<string>();
  readonly #readAt = new Map<string, AtRevision>();
  /** The revision of the next read. */
  #at: AtRevision | undefined;
  #claiming: Promise<void> | undefined;
  #isCompacted = false;
  #hasEnded = false;

  constructor(options: AttemptOptions) {
    this.#options = options;
  }

  /** Whether a read has failed because the attempt's revision was compacted. */
  get isCompacted(): boolean {
    return this.#isCompacted;
  }

  get readPaths(): string[] {
    return [...this.#reads.keys()];
  }

  /** The keys that it has both read and written. */
  get updatedPaths(): string[] {
    return [...this.#writes.keys()].filter((path) => this.#reads.has(path));
  }

  /** Whether its read of the key found clients taking turns on it. */
  isContended(path: string): boolean {
    return this.#contended.has(path);
  }

  /** Takes the place of its first read. The commit compares it like any other. */
  assume(path: string, read: Read): void {
    void this.#addRead(path, Promise.resolve(read));
  }

  /** What a read would give for a key that it has put, after its commit at `revision`. */
  async committed(path: string, revision: Revision): Promise<Read | undefined> {
    const value = await this.#writes.get(path)?.bytes;
    // A copy, since a codec may have given these bytes to the caller as its result.
    return value && { revision, keyValue: { value: Buffer.from(value), modRevision: revision } };
  }

  /** Whether it has read the key as it was before `revision`. */
  async hasReadBefore(path: string, revision: Revision): Promise<boolean> {
    const at = await this.#readAt.get(path);
    return at !== undefined && at.revision < revision;
  }

  /** The key's value, with the attempt's own writes applied. */
  async get(path: string): Promise<Uint8Array | undefined> {
    this.#checkRunning();
    const write = this.#writes.get(path);
    return write === undefined ? this.#stored(path) : write.bytes;
  }

  /** Replaces an earlier write of the key. If `bytes` rejects, so does the commit. */
  write(path: string, bytes: Write['bytes'], expiry: ExpiryOptions = {}): void {
    bytes?.catch(() => undefined);
    this.#checkRunning();
    const earlier = expiry.keepTtl === true ? this.#writes.get(path) : undefined;
    if (earlier === undefined) this.#writes.set(path, { ...expiry, bytes });
    else if (earlier.bytes !== undefined) this.#writes.set(path, { ...earlier, bytes });
    else this.#writes.set(path, { ...expiry, keepTtl: false, bytes });
  }

  /** Makes later calls fail, which would otherwise be lost. */
  end(): void {
    this.#hasEnded = true;
  }

  /** Whether the reads alone are the result. They are consistent, so they need no commit. */
  get isReadOnly(): boolean {
    return this.#writes.size === 0 && this.#options.fence === undefined;
  }

  /** Applies the writes. `succeeded` is false after a conflict. */
  async commit(): Promise<TxnResult> {
    const { leases, signal } = this.#options;
    const writes = [...this.#writes];
    const seen = new Set(this.#reads.keys());
    const sharesLeases = writes.some(([, { ttlSeconds }]) => ttlSeconds !== undefined);
    for (let tries = 1; ; tries++) {
      const operations = Promise.all(writes.map((each) => this.#operationOf(each)));
      const success = await abortable(operations, signal);
      // A key that was read only for `keepTtl` may change, unless it is created or deleted.
      const compare = await Promise.all(
        [...this.#reads].map(([path, read]) =>
          unchanged(path, read, seen.has(path) ? 'modRevision' : 'createRevision'),
        ),
      );
      try {
        return await this.#send({ compare, success, failure: [] });
      } catch (error) {
        const isLeaseGone = sharesLeases && hasCode(error, 'STORE_LEASE_NOT_FOUND');
        if (!isLeaseGone || tries === LEASE_TRIES) throw error;
        leases.clear();
      }
    }
  }

  /** After a conflict, a key that has changed since it was read. */
  async changedPath(): Promise<string | undefined> {
    const paths = this.readPaths;
    if (paths.length <= 1) return paths[0];
    const { kv, signal } = this.#options;
    const hasChanged = await Promise.all(
      [...this.#reads].map(async ([path, read]) => {
        const { keyValue } = await kv.get(utf8(path), { ...(signal && { signal }) });
        return keyValue?.modRevision !== (await read).keyValue?.modRevision;
      }),
    );
    return paths[hasChanged.indexOf(true)];
  }

  async #stored(path: string): Promise<Uint8Array | undefined> {
    const read = this.#reads.get(path) ?? this.#addRead(path, this.#read(path));
    return (await read).keyValue?.value;
  }

  #addRead(path: string, read: Promise<Read>): Promise<Read> {
    this.#at ??= read;
    this.#readAt.set(path, this.#at);
    this.#reads.set(path, read);
    return read;
  }

  /** A key may have changed just before its claim, and an older read of it could not commit. */
  async #advance(claiming: Promise<void>): AtRevision {
    const from = this.#at;
    const earlier = [...this.#reads];
    await claiming;
    const { kv } = this.#options;
    if (from === undefined) return kv.txn({ compare: [], success: [], failure: [] });
    const compares = earlier.map(([path, read]) => unchanged(path, read, 'modRevision'));
    // The old revision is always right, and the read reports what is wrong with the store.
    const now = await Promise.all(compares)
      .then((compare) => kv.txn({ compare, success: [], failure: [] }))
      .catch(() => undefined);
    return now?.succeeded === true ? now : from;
  }

  async #send(txn: Txn): Promise<TxnResult> {
    const { commit, fence } = this.#options;
    if (fence === undefined) return (await commit(txn)) ?? GAVE_WAY;
    // Nested, to tell a lost lock from a conflict.
    const fenced = await commit({ compare: [fence], success: [{ kind: 'txn', txn }], failure: [] });
    if (fenced === undefined) return GAVE_WAY;
    const [inner] = fenced.results;
    if (inner?.kind === 'txn') return { ...inner.result, revision: fenced.revision };
    throw storeError('STORE_KEY_NOT_FOUND', 'Nothing was written: the lock of "fence" is not held');
  }

  async #read(path: string): Promise<Read> {
    const { kv, signal, claim } = this.#options;
    const claiming = claim(path);
    if (claiming !== undefined && claiming !== this.#claiming) {
      this.#claiming = claiming;
      this.#at = this.#advance(claiming);
    }
    const revision = this.#at === undefined ? (0 as Revision) : (await this.#at).revision;
    try {
      const read = await kv.get(utf8(path), { revision, ...(signal && { signal }) });
      if (read.isContended) this.#contended.add(path);
      return read;
    } catch (error) {
      if (hasCode(error, 'STORE_COMPACTED')) this.#isCompacted = true;
      throw error;
    }
  }

  async #operationOf([path, write]: readonly [string, Write]): Promise<Operation> {
    const key = utf8(path);
    const value = await write.bytes;
    if (value === undefined) return { kind: 'deleteRange', range: { key }, withPrevious: false };
    // Naming the key's lease instead would need permission for all keys that share it.
    const ignoreLease = write.keepTtl === true && (await this.#stored(path)) !== undefined;
    const { ttlSeconds, leaseId: given = NO_ID }: ExpiryOptions = ignoreLease ? {} : write;
    const leaseId = ttlSeconds === undefined ? given : await this.#options.leases.take(ttlSeconds);
    return { kind: 'put', key, value, leaseId, ignoreLease, withPrevious: false };
  }

  #checkRunning(): void {
    if (!this.#hasEnded) return;
    throw new TypeError('transaction: it has ended. Await all its reads before you return.');
  }
}

async function unchanged(
  path: string,
  read: Promise<Read>,
  target: 'modRevision' | 'createRevision',
): Promise<Compare> {
  const number = (await read).keyValue?.[target] ?? 0;
  return { range: { key: utf8(path) }, operator: 'equal', target, number };
}
