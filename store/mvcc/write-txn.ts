/**
 * The changes of one command: puts and deletes staged under one new revision, numbered from sub 0
 * in order. Each gets its record and enters the index at once. Without a change, the revision does
 * not move (S23). A key changes at most once (S21).
 */
import { assert } from '../../base/assert';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { varintLength } from '../../base/encoding/varint';
import { mark } from '../../base/mark';
import { ALL_KEYS, asRange } from '../key-range';
import type { KeyRange, KeyValue, Revision, WatchEvent } from '../kv';
import { encodeChange, subsOf, type StoredChange } from './change-record';
import { CRC_BYTES } from './checked-record';
import type { Version } from './key-index/index-reader';
import type { StagedEvent, StagedRevision, StagedState } from './staged-state';
import { writtenPair, type Put } from './txn-changes';
import { joinRanges } from './txn-needs';

const NO_REVISION = 0 as Revision;

/** A revision whose events are too many to list. Watches read them from the history (S9). */
export interface UnlistedRevision {
  readonly revision: Revision;
  readonly puts: number;
  readonly deletes: number;
  /** Disjoint ranges in key order, which have all changed keys. */
  readonly ranges: readonly KeyRange[];
}

/** One command's changes. */
export class WriteTxn {
  /** The revision of all changes of this transaction. */
  readonly main: Revision;
  readonly #state: StagedState;
  readonly #changeCount: number;
  readonly #events: StagedEvent[] = [];
  readonly #deletedRanges: KeyRange[] = [];
  #sub = 0;

  /** `changeCount` is the number of keys that will be changed. */
  constructor(state: StagedState, changeCount: number) {
    this.#state = state;
    this.#changeCount = changeCount;
    this.main = (state.revision + 1) as Revision;
  }

  /** Stages a put that has passed its checks. With `ignoreValue`, `kept` has the old value. */
  put(put: Put, kept: KeyValue | undefined): void {
    const { main } = this;
    const sub = this.#sub;
    const state = this.#state;
    const replaced = this.#current(put.key);
    const pair = writtenPair(put, kept ?? replaced?.pair, main);
    const isLast = sub + 1 === this.#changeCount;
    const record = this.#write({ kind: 'put', main, sub, isLast, keyValue: pair });
    const bytes = record.key.length + record.value.length;
    state.index.put(pair, sub, bytes);
    state.grownBytes += bytes;
    const keyValue = ownPair(pair, record.value);
    const event = { kind: 'put', keyValue, previous: undefined } as const;
    this.#events.push({ sub, record: record.value, replaced, event });
  }

  /** Deletes a key that exists. */
  delete(key: Uint8Array): void {
    const { main } = this;
    const sub = this.#sub;
    const replaced = this.#current(key);
    assert(replaced !== undefined, 'a deleted key exists');
    const change = {
      kind: 'delete',
      main,
      sub,
      isLast: sub + 1 === this.#changeCount,
      key,
    } as const;
    const record = this.#write(change);
    this.#state.index.delete(key, change, record.key.length + record.value.length);
    const keyValue = tombstone(record.value.subarray(1, -CRC_BYTES), main);
    const event = { kind: 'delete', keyValue, previous: undefined } as const;
    this.#events.push({ sub, record: record.value, replaced, event });
  }

  /** Deletes the `count` keys of a range or a lease by one record. Yields where a turn is due. */
  *deleteAll(keys: KeyRange | { readonly leaseId: string }, count: number): Generator<void> {
    const { index } = this.#state;
    const isLease = 'leaseId' in keys;
    mark('keys deleted by one record');
    this.#deletedRanges.push(isLease ? index.spanOfLease(keys.leaseId) : keys);
    const change = {
      kind: 'deleteRange',
      main: this.main,
      sub: this.#sub,
      isLast: this.#sub + count === this.#changeCount,
      range: isLease ? ALL_KEYS : keys,
      leaseId: isLease ? keys.leaseId : NO_ID,
      count,
    } as const;
    const record = this.#write(change);
    const deleted = yield* index.deleteRange(change, record.key.length + record.value.length);
    assert(deleted === count, 'the keys that were counted are deleted', { deleted, count });
  }

  /** Moves the state to this revision. */
  commit(): void {
    assert(this.#sub === this.#changeCount, 'all announced changes are staged');
    if (this.#sub === 0) return;
    const state = this.#state;
    assert(state.revision + 1 === this.main, 'one transaction commits at a time');
    state.revision = this.main;
    state.revisions.push({
      revision: this.main,
      changeCount: this.#changeCount,
      events: this.#events,
      deletedRanges: this.#deletedRanges,
    });
  }

  #current(key: Uint8Array): Version | undefined {
    const version = this.#state.index.find(key, this.main);
    assert(version?.main !== this.main, 'a key changes once per transaction (S21)');
    return version;
  }

  #write(change: StoredChange): ReturnType<typeof encodeChange> {
    const { encoders, sink, cache } = this.#state;
    const record = encodeChange(encoders.changes, change);
    sink.put(record.key, record.value);
    if (change.kind !== 'deleteRange') {
      cache?.addWritten(this.main, this.#sub, record.value, record.value.length - CRC_BYTES);
    }
    this.#sub += subsOf(change);
    return record;
  }
}

/** Describes a staged revision without its events. */
export function unlisted(staged: StagedRevision): UnlistedRevision {
  const { revision, changeCount, events, deletedRanges } = staged;
  const puts = events.filter(({ event }) => event.kind === 'put').length;
  const keys = events.map(({ event }) => asRange(event.keyValue));
  const ranges = joinRanges([...deletedRanges, ...keys]);
  return { revision, puts, deletes: changeCount - puts, ranges };
}

/** The pair as views on its record, since it outlives its log entry in watch queues (R94). */
function ownPair(pair: KeyValue, record: Uint8Array): KeyValue {
  const keyStart = 1 + varintLength(pair.key.length);
  const valueEnd = record.length - CRC_BYTES;
  return {
    key: record.subarray(keyStart, keyStart + pair.key.length),
    value: record.subarray(valueEnd - pair.value.length, valueEnd),
    createRevision: pair.createRevision,
    modRevision: pair.modRevision,
    version: pair.version,
    leaseId: pair.leaseId,
  };
}

/** The pair in a delete event: only the key and the revision of the deletion. */
export function tombstone(key: Uint8Array, modRevision: Revision): WatchEvent['keyValue'] {
  return {
    key,
    value: EMPTY_BYTES,
    createRevision: NO_REVISION,
    modRevision,
    version: 0,
    leaseId: NO_ID,
  };
}
