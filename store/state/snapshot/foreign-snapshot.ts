/**
 * Turns the changes, leases and users of another store into records, in one pass. What a snapshot's
 * header would say follows from the index that is built on the way, so it is known only at the end.
 */
import { assert } from '../../../base/assert';
import { hexDigest } from '../../../base/digest';
import { bytesId } from '../../../base/encoding/bytes';
import { hash128ToHex } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../../auth';
import type { EngineEntry } from '../../engine';
import { isStoreError } from '../../errors';
import type { KeyValue, Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import { authDifferences, encodeChange, FIRST_REVISION, putLease } from '../../mvcc';
import { recordCrc, RecordWriter, Replay } from '../../mvcc';
import type { HistoryStart, KeyIndex, StoredChange } from '../../mvcc';
import { ForeignSizes } from './foreign-sizes';

/** A put, or without `pair` a deletion. */
export interface ForeignChange {
  readonly main: Revision;
  readonly sub: number;
  readonly key: Uint8Array;
  readonly pair: KeyValue | undefined;
}

/** The content of another store. */
export interface ForeignState {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** In order: all above the compact revision, and at least those that are visible at it. */
  readonly changes: Iterable<ForeignChange>;
  /** TTLs in seconds by lease id. */
  readonly leases: ReadonlyMap<string, number>;
  /** How much of those TTLs is used up. Default: nothing. */
  readonly elapsedSeconds?: ReadonlyMap<string, number>;
  readonly auth: AuthTable;
  /** Creates the error for changes that contradict each other. */
  readonly refuse: (what: string) => Error;
}

export interface ForeignOptions {
  readonly keepsHistory: boolean;
  /** When the backup was taken; 0 if it does not say. */
  readonly madeMs: number;
  readonly requestBytesMax?: number | undefined;
}

/** Where the history of the records begins, and what a reader has to know of them. */
interface Summary {
  readonly start: HistoryStart;
  readonly keys: number;
  readonly digest: string;
  readonly missingLeases: readonly string[];
  readonly largeKeys: readonly string[];
}

const LOCATION = "another store's backup";

/** Another store's backup. Its getters need one complete pass over {@link records}. */
export class ForeignSnapshot {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly madeMs: number;
  readonly #open: () => ForeignState;
  readonly #options: ForeignOptions;
  #summary: Summary | undefined;

  /** Each call of `open` begins a pass over the same state. */
  constructor(open: () => ForeignState, options: ForeignOptions) {
    const { revision, compactRevision } = open();
    this.revision = revision;
    this.compactRevision = compactRevision;
    this.madeMs = options.madeMs;
    this.#open = open;
    this.#options = options;
  }

  get start(): HistoryStart {
    return this.#known().start;
  }

  get keys(): number {
    return this.#known().keys;
  }

  /** A digest of the content, since two members' files differ even if their data is equal. */
  get digest(): string {
    return this.#known().digest;
  }

  /** Leases that keys name and the state lacks. They get the longest TTL. */
  get missingLeases(): readonly string[] {
    return this.#known().missingLeases;
  }

  /** The keys that one request could not write again, each with its size. */
  get largeKeys(): readonly string[] {
    return this.#known().largeKeys;
  }

  /** The changes, which it adds to the empty `index`, and then the leases, users and roles. */
  *records(index: KeyIndex): Generator<EngineEntry> {
    const state = this.#open();
    const { keepsHistory, requestBytesMax = STORE_LIMITS.requestBytesMax } = this.#options;
    const keptFrom = keepsHistory ? state.compactRevision : Infinity;
    const sizes = new ForeignSizes(requestBytesMax, keptFrom);
    const history = new ForeignHistory(state, keptFrom, index);
    const leaseIds = new Set<string>();
    for (const change of numbered(state)) {
      const pair = change.kind === 'put' ? change.keyValue : undefined;
      const key = change.kind === 'put' ? change.keyValue.key : change.key;
      if (!sizes.admit(change.main, key, pair?.value)) continue;
      if (pair !== undefined && pair.leaseId !== NO_ID) leaseIds.add(pair.leaseId);
      yield history.add(change);
    }
    const largeKeys = sizes.finish();
    const { start, fingerprint } = history.end();
    const missingLeases = [...leaseIds].filter(
      (id) => !state.leases.has(id) && index.countOfLease(id) > 0,
    );
    const tables = tableRecords(state, missingLeases);
    yield* tables;
    const tableTexts = tables.map(({ key, value }) => bytesId(key) + bytesId(value));
    const digest = hexDigest('sha256', JSON.stringify([this.madeMs, fingerprint, tableTexts]));
    this.#summary = { start, keys: index.keys, digest, missingLeases, largeKeys };
  }

  #known(): Summary {
    assert(this.#summary !== undefined, 'a snapshot is read to its end before it is described');
    return this.#summary;
  }
}

/** Encodes and indexes the changes, and checks that those from `keptFrom` on have no gap. */
class ForeignHistory {
  readonly #state: ForeignState;
  readonly #keptFrom: number;
  readonly #writer = new RecordWriter();
  /** Until the first change that is kept, it expects nothing. */
  #replay: Replay;
  #baseRevision: number | undefined;
  /** The state at the compact revision, and a checksum of the changes since. */
  #firstHash: string | undefined;
  #crc = 0;

  constructor(state: ForeignState, keptFrom: number, index: KeyIndex) {
    this.#state = state;
    this.#keptFrom = keptFrom;
    const start = { compactDone: 0, baseRevision: state.revision };
    this.#replay = new Replay({ location: LOCATION, ...start }, index);
  }

  add(change: StoredChange): EngineEntry {
    const record = encodeChange(this.#writer, change);
    const { index } = this.#replay;
    if (change.main >= this.#keptFrom && this.#baseRevision === undefined) {
      // etcd may have removed all changes at its compact revision.
      this.#baseRevision = Math.max(FIRST_REVISION, Math.min(change.main - 1, this.#keptFrom));
      const start = { compactDone: this.#keptFrom, baseRevision: this.#baseRevision };
      this.#replay = new Replay({ location: LOCATION, ...start }, index);
    }
    if (change.main > this.#keptFrom) {
      this.#firstHash ??= hash128ToHex(index.hash);
      this.#crc = (Math.imul(this.#crc, 31) + recordCrc(record.value)) | 0;
    }
    try {
      this.#replay.add(change, record.key.length + record.value.length);
    } catch (error) {
      throw this.#explained(error);
    }
    return record;
  }

  /** The fingerprint does not depend on how far the other store's compaction has come. */
  end(): { readonly start: HistoryStart; readonly fingerprint: unknown } {
    const { revision, compactRevision: compactDone } = this.#state;
    try {
      this.#replay.end(revision);
    } catch (error) {
      throw this.#explained(error);
    }
    const start = { compactDone, baseRevision: this.#baseRevision ?? revision };
    const lastHash = hash128ToHex(this.#replay.index.hash);
    const kept = [start, this.#firstHash, this.#crc];
    return {
      start,
      fingerprint: [revision, lastHash, ...(this.#keptFrom === Infinity ? [] : kept)],
    };
  }

  #explained(error: unknown): unknown {
    const what = isStoreError(error) ? error.details['what'] : undefined;
    return typeof what === 'string' ? this.#state.refuse(what) : error;
  }
}

/** Marks each revision's last change. A compaction leaves gaps at its revision, which it closes. */
function* numbered({
  changes,
  compactRevision,
}: ForeignState): Generator<Exclude<StoredChange, { readonly kind: 'deleteRange' }>> {
  let held: ForeignChange | undefined;
  let count = 0;
  const stored = ({ main, sub: given, key, pair }: ForeignChange, isLast: boolean) => {
    const sub = main === compactRevision ? count++ : given;
    return pair === undefined
      ? ({ kind: 'delete', main, sub, isLast, key } as const)
      : ({ kind: 'put', main, sub, isLast, keyValue: pair } as const);
  };
  for (const change of changes) {
    if (held !== undefined) yield stored(held, held.main !== change.main);
    held = change;
  }
  if (held !== undefined) yield stored(held, true);
}

function tableRecords(state: ForeignState, missingLeases: readonly string[]): EngineEntry[] {
  const writer = new RecordWriter();
  const records: EngineEntry[] = [];
  const sink = {
    put: (key: Uint8Array, value: Uint8Array) => void records.push({ key, value }),
    delete: () => undefined,
  };
  for (const leaseId of [...state.leases.keys(), ...missingLeases.toSorted()]) {
    const ttlSeconds = state.leases.get(leaseId) ?? STORE_LIMITS.leaseTtlSecondsMax;
    const remainingSeconds = ttlSeconds - (state.elapsedSeconds?.get(leaseId) ?? 0);
    putLease(writer, sink, {
      leaseId,
      ttlSeconds,
      remainingSeconds,
      grantedRevision: state.revision,
    });
  }
  for (const { new: record } of authDifferences(writer, EMPTY_AUTH_TABLE, state.auth)) {
    if (record !== undefined) sink.put(record.engineKey, record.engineValue);
  }
  return records;
}
