/**
 * An in-memory engine for the simulator and tests, with the crash semantics of `level-engine.ts`:
 * only a suffix of the unsynced batches can be lost (S3, S4). `crash` returns what the next process
 * would find, and `fork` a copy in O(1).
 */
import { assert } from '../../base/assert';
import { compareBytes, copyBytes } from '../../base/encoding/bytes';
import { OrderedMap } from '../../base/collections/ordered-map';
import { CHANGE_OVERHEAD_BYTES, type Change } from './change-batch';
import type {
  EngineBatch,
  EngineEntry,
  EngineIterator,
  EngineRange,
  KvEngine,
  ReclaimOptions,
} from './engine';

type Pairs = OrderedMap<Uint8Array, Uint8Array>;

/** A scan yields after each chunk of this many pairs, so only a long catch-up of a watch does. */
const PAIRS_PER_TURN = 32;

/** Lookups yield once for this many keys, which is more than a page of a list. */
const KEYS_PER_TURN = 512;
/** A smaller lookup does not count. */
const COUNTED_KEYS_MIN = 64;

/** Called before each batch becomes visible. A throw simulates a crash at that point. */
export type WriteObserver = (batch: { readonly length: number; readonly sync: boolean }) => void;

/** Called before each write and flush, which wait for its promise and fail if it rejects. */
export type EngineGate = (work: {
  readonly operation: 'write' | 'flush';
  readonly location: string;
}) => Promise<void> | undefined;

/** The name of a memory engine, and its hooks for fault injection. */
export interface MemoryEngineOptions {
  readonly location?: string;
  readonly gate?: EngineGate;
  readonly onWrite?: WriteObserver;
  /** Awaited between the chunks of a long read, which would otherwise hold the event loop. */
  readonly turn?: () => Promise<void> | undefined;
}

/** A sorted map with batches and crashes. */
export class MemoryEngine implements KvEngine {
  readonly location: string;
  /** Set by `flip`. `corrupt` is like damage to which a merge has given valid checksums. */
  hasBadBlock = false;
  readonly #onWrite: WriteObserver | undefined;
  readonly #gate: EngineGate | undefined;
  readonly #turn: MemoryEngineOptions['turn'];
  #keysSinceTurn = 0;
  #pairs: Pairs;
  #durable: Pairs;
  #unsynced: (readonly Change[])[] = [];
  #unflushedBytes = 0;
  #isClosed = false;

  constructor(options: MemoryEngineOptions = {}, pairs?: OrderedMap<Uint8Array, Uint8Array>) {
    this.location = options.location ?? 'memory';
    this.#onWrite = options.onWrite;
    this.#gate = options.gate;
    this.#turn = options.turn;
    this.#pairs = pairs ?? new OrderedMap(compareBytes);
    this.#durable = this.#pairs.fork();
  }

  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  /** Whether its owner has closed it, or a crash has ended it. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The number of batches that a crash could lose now. */
  get unsyncedBatches(): number {
    return this.#unsynced.length;
  }

  /** What a new process finds after a crash that left the first `keptBatches` unsynced ones. */
  crash(keptBatches: number, options: MemoryEngineOptions = {}): MemoryEngine {
    assert(keptBatches >= 0 && keptBatches <= this.#unsynced.length, 'a crash keeps what there is');
    const pairs = this.#durable.fork();
    for (const changes of this.#unsynced.slice(0, keptBatches)) applyChanges(pairs, changes);
    this.#isClosed = true;
    return this.#copy(options, pairs);
  }

  /** Returns an independent copy of the current contents. */
  fork(options: MemoryEngineOptions = {}): MemoryEngine {
    return this.#copy(options, this.#pairs.fork());
  }

  /** Corrupts a stored value in place, for integrity tests. */
  corrupt(key: Uint8Array, value: Uint8Array | undefined): void {
    for (const pairs of [this.#pairs, this.#durable]) {
      if (value === undefined) pairs.delete(key);
      else pairs.set(copyBytes(key), copyBytes(value));
    }
  }

  /** Loses an unsynced batch. Like `recovery/recover-files.ts`, it drops all later ones (S3). */
  loseBatch(index: number): void {
    this.#unsynced.splice(index);
    this.#pairs = this.#durable.fork();
    for (const changes of this.#unsynced) applyChanges(this.#pairs, changes);
  }

  /** Flips a bit of a stored value; `where` in [0, 1) chooses it. False if nothing is stored. */
  flip(where: number, bit: number): boolean {
    const stored = [...this.#pairs.entries()].filter(([, value]) => value.length > 0);
    const [key, value] = stored[Math.floor(where * stored.length)] ?? [];
    if (key === undefined || value === undefined) return false;
    const at = Math.floor(((where * stored.length) % 1) * value.length);
    const damaged = copyBytes(value);
    damaged[at] = (damaged[at] as number) ^ (1 << (bit & 7));
    this.corrupt(key, damaged);
    this.hasBadBlock = true;
    return true;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#pairs.get(key);
  }

  async getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    const values = keys.map((key) => this.#pairs.get(key));
    if (keys.length >= COUNTED_KEYS_MIN) this.#keysSinceTurn += keys.length;
    const isTurnDue = this.#keysSinceTurn >= KEYS_PER_TURN;
    if (isTurnDue) this.#keysSinceTurn = 0;
    // A real engine reads in another thread, so callers must not expect a result in the same turn.
    await (isTurnDue ? this.#turn?.() : undefined);
    return values;
  }

  iterate(range: EngineRange): EngineIterator {
    const { start: from, end: to } = range;
    const entries = this.#pairs.snapshot().entries({ from, to });
    let pairsRead = 0;
    return {
      next: async (count) => {
        assert(count >= 1, 'an iterator is asked for at least one pair', { count });
        await (pairsRead < PAIRS_PER_TURN ? undefined : this.#turn?.());
        const chunk: EngineEntry[] = [];
        const length = this.#turn === undefined ? count : Math.min(count, PAIRS_PER_TURN);
        while (chunk.length < length) {
          const step = entries.next();
          if (step.done === true) break;
          const [key, value] = step.value;
          chunk.push({ key, value });
        }
        pairsRead += chunk.length;
        return chunk;
      },
      close: async () => {
        entries.return?.();
        await Promise.resolve();
      },
    };
  }

  batch(): EngineBatch {
    const changes: Change[] = [];
    let bytes = 0;
    let isWritten = false;
    const add = (key: Uint8Array, value: Uint8Array | undefined): void => {
      assert(!isWritten, 'a batch is spent once written');
      changes.push({ key: copyBytes(key), value: value && copyBytes(value) });
      bytes += key.length + (value?.length ?? 0) + CHANGE_OVERHEAD_BYTES;
    };
    return {
      get length() {
        return changes.length;
      },
      put: add,
      delete: (key) => {
        add(key, undefined);
      },
      write: async ({ sync = false } = {}) => {
        assert(!isWritten && !this.#isClosed, 'a batch is written once, to an open engine');
        isWritten = true;
        await this.#wait('write');
        this.#onWrite?.({ length: changes.length, sync });
        applyChanges(this.#pairs, changes);
        this.#unsynced.push(changes);
        this.#unflushedBytes += bytes;
        if (sync) this.#makeDurable();
        await Promise.resolve();
      },
    };
  }

  async flush(onRoom: () => void = () => undefined): Promise<void> {
    await this.#wait('flush');
    this.#makeDurable();
    this.#unflushedBytes = 0;
    onRoom();
    await this.#wait('flush');
  }

  /** Only flushes: deleted data takes no memory. */
  reclaim(range: EngineRange, { runFlush }: ReclaimOptions = {}): Promise<void> {
    return runFlush?.((onRoom) => this.flush(onRoom), range) ?? this.flush();
  }

  pieceBytes(): Promise<number> {
    return Promise.resolve(0);
  }

  /** A no-op: there are no files. */
  checkFiles(): Promise<number> {
    return Promise.resolve(0);
  }

  sizeBytes(range?: EngineRange): Promise<number> {
    const pairs = this.#pairs.entries({ from: range?.start, to: range?.end });
    let bytes = 0;
    for (const [key, value] of pairs) bytes += key.length + value.length;
    return Promise.resolve(bytes);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return Promise.resolve();
  }

  #copy(options: MemoryEngineOptions, pairs: Pairs): MemoryEngine {
    const copy = new MemoryEngine({ location: this.location, ...options }, pairs);
    copy.hasBadBlock = this.hasBadBlock;
    return copy;
  }

  #wait(operation: 'write' | 'flush'): Promise<void> {
    return this.#gate?.({ operation, location: this.location }) ?? Promise.resolve();
  }

  #makeDurable(): void {
    this.#durable = this.#pairs.fork();
    this.#unsynced = [];
  }
}

function applyChanges(pairs: Pairs, changes: readonly Change[]): void {
  for (const { key, value } of changes) {
    if (value === undefined) pairs.delete(key);
    else pairs.set(key, value);
  }
}
