/**
 * The changes of one command: puts and deletes staged under one new revision, numbered from sub 0
 * in order. `commit` writes the revision log and gives the events; without a change it does
 * nothing, and the revision does not move (S23). A key changes at most once (S21).
 *
 * Deletes that are too many to stage only reserve their numbers, and `commit` queues a sweep (S9).
 */
import { assert } from '../../base/assert';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyRange, Revision, WatchEvent } from '../kv';
import type { CurrentRecord } from './current-column';
import { putSuperseded } from './history';
import { leaseAttachmentKey } from './keyspace';
import { putAttachment } from './lease-record';
import { loggedChange, putChange, putRevision, type LoggedChange } from './revision-log';
import type { StagedState } from './staged-state';
import { putSweep, type SweptRange } from './sweep';
import { writtenPair, type Put } from './txn-changes';

const NO_REVISION = 0 as Revision;
/** The most that a put and its later delete store beside the value, in all namespaces. */
const PUT_KEY_COPIES = 4;
const PUT_OVERHEAD_BYTES = 256;

/** One command's changes. */
export class WriteTxn {
  readonly #state: StagedState;
  /** The revision of all changes of this transaction. */
  readonly main: Revision;
  readonly #changes: LoggedChange[] = [];
  readonly #events: WatchEvent[] = [];
  readonly #swept: SweptRange[] = [];
  #sweptLeaseId = NO_ID;
  /** Staged and swept changes together. */
  #count = 0;

  constructor(state: StagedState) {
    this.#state = state;
    this.main = (state.revision + 1) as Revision;
  }

  /** Stages a put that has passed its checks, over the key's current record. */
  put(put: Put, previous: CurrentRecord | undefined): void {
    const state = this.#state;
    const pair = writtenPair(put, previous?.keyValue, this.main);
    state.grownBytes += pair.value.length + PUT_KEY_COPIES * put.key.length + PUT_OVERHEAD_BYTES;
    this.#change(put.key, previous, state.encoders.records.make(pair, this.#count));
  }

  /** Deletes a key that exists. */
  delete(previous: CurrentRecord): void {
    this.#change(previous.keyValue.key, previous, undefined);
  }

  /** Deletes all `count` keys of a range by a sweep. Ranges must not overlap. */
  sweepRange({ start, end }: KeyRange, count: number): void {
    if (count > 0) this.#swept.push({ start, end, firstSub: this.#count, count });
    this.#count += count;
  }

  /** Deletes all `count` keys of a lease by a sweep, as the revision's only change. */
  sweepLease(leaseId: string, count: number): void {
    assert(this.#count === 0, 'the keys of a lease have a revision of their own (S45)');
    this.#sweptLeaseId = leaseId;
    this.#count = count;
  }

  /** Writes the revision's log or queues its sweep, and moves the state to it. */
  commit(): void {
    if (this.#count === 0) return;
    const state = this.#state;
    assert(state.revision + 1 === this.main, 'one transaction commits at a time');
    state.revision = this.main;
    if (this.#count > this.#changes.length) {
      this.#queueSweep();
      return;
    }
    state.logCrc = putRevision(state.encoders.writer, state.sink, this.#changes, state.logCrc);
    state.changes.push({ revision: this.main, events: this.#events });
    for (const change of this.#changes) state.logged.push(change);
  }

  #queueSweep(): void {
    const state = this.#state;
    const { sink, encoders } = state;
    for (const change of this.#changes) putChange(encoders.writer, sink, change, this.#count);
    const sweep = {
      main: this.main,
      changeCount: this.#count,
      ranges: this.#swept.toSorted((a, b) => Buffer.compare(a.start, b.start)),
      leaseId: this.#sweptLeaseId,
      puts: this.#changes.map(({ key }) => key),
    };
    putSweep(encoders.writer, sink, sweep);
    state.sweeps = state.sweeps.with(sweep, state.logCrc);
  }

  #change(key: Uint8Array, previous?: CurrentRecord, record?: CurrentRecord): void {
    const { main } = this;
    const sub = this.#count++;
    const state = this.#state;
    assert(previous?.keyValue.modRevision !== main, 'a key changes once per transaction (S21)');
    if (previous !== undefined) {
      putSuperseded(state.encoders.writer, state.sink, previous, main, sub);
    }
    const leaseId = record?.keyValue.leaseId ?? NO_ID;
    this.#moveLease(key, previous?.keyValue.leaseId ?? NO_ID, leaseId);
    this.#changes.push(loggedChange({ main, sub, key, previous, record }));
    this.#events.push({
      kind: record === undefined ? 'delete' : 'put',
      keyValue: record?.keyValue ?? tombstone(previous?.keyValue.key ?? key, main),
      previous: previous?.keyValue,
    });
    state.stage(key, previous, record);
  }

  /** A put without a lease detaches the key, and a put with another lease moves it (S45). */
  #moveLease(key: Uint8Array, from: string, to: string): void {
    if (from === to) return;
    const { sink, encoders } = this.#state;
    if (from !== NO_ID) sink.delete(leaseAttachmentKey(from, key));
    if (to !== NO_ID) putAttachment(encoders.writer, sink, to, key);
  }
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
