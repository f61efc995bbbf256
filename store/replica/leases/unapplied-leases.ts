/**
 * What the leader's log will do to leases beyond the applied state. The log names a lease only by
 * its id, which a client may revoke and grant again. The leader therefore appends an expiry or a
 * checkpoint only while the log ends with the grant that it means (S40). Renewals read the same
 * entries, so that they need not wait for the others to be applied (S42).
 *
 * Entries are decoded when a lease call needs them, so other writes pay nothing.
 */
import { assert } from '../../../base/assert';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { LeaderLog } from '../../../raft/service';
import type { CommandBody } from '../../command';
import { storeError } from '../../errors';
import type { Operation } from '../../kv';
import { decodeEntry } from '../applier';

/** What one entry does to one lease, unless apply rejects it. */
export type LeaseChange = { readonly index: number } & (
  | { readonly kind: 'grant' | 'end' }
  | { readonly kind: 'checkpoint'; readonly remainingSeconds: number }
  | { readonly kind: 'attach'; readonly key: Uint8Array }
);

/** The unapplied entries of one leader's term. Its methods throw once that term has ended. */
export class UnappliedLeases {
  readonly #log: LeaderLog;
  readonly #term: number;
  readonly #appliedIndex: () => number;
  readonly #changes = new Map<string, LeaseChange[]>();
  /** The entries of `#changes` in the order of the log, to forget them once they are applied. */
  readonly #order: { readonly index: number; readonly leaseId: string }[] = [];
  #readIndex = 0;
  #authIndex = 0;
  #enableIndex = 0;

  constructor(log: LeaderLog, term: number, appliedIndex: () => number) {
    this.#log = log;
    this.#term = term;
    this.#appliedIndex = appliedIndex;
  }

  /** The changes of a lease, in the order of the log. Valid until the caller suspends. */
  of(leaseId: string): readonly LeaseChange[] {
    this.#update();
    return this.#changes.get(leaseId) ?? [];
  }

  /** Whether the log keeps an existing lease as it was applied. A duplicate grant does. */
  keeps(leaseId: string): boolean {
    return !this.of(leaseId).some(({ kind }) => kind === 'end' || kind === 'checkpoint');
  }

  /** The last entry that may change who is permitted a renewal. It may be applied already. */
  lastAuthIndex(isEnabled: boolean): number {
    this.#update();
    return isEnabled || this.#enableIndex > this.#appliedIndex() ? this.#authIndex : 0;
  }

  #update(): void {
    const appliedIndex = this.#appliedIndex();
    const entries = this.#log.entriesAfter(this.#term, Math.max(this.#readIndex, appliedIndex));
    if (entries === undefined) throw storeError('RAFT_NOT_LEADER', 'Leadership was lost');
    this.#forget(appliedIndex);
    for (const entry of entries) {
      assert(entry.index > this.#readIndex, 'each entry is read once', { index: entry.index });
      const { command } = decodeEntry(entry);
      if (command !== undefined) this.#note(entry.index, command);
      this.#readIndex = entry.index;
    }
  }

  #forget(appliedIndex: number): void {
    const kept = this.#order.findIndex(({ index }) => index > appliedIndex);
    const applied = this.#order.splice(0, kept < 0 ? Infinity : kept);
    for (const leaseId of new Set(applied.map((each) => each.leaseId))) {
      const left = this.#changes.get(leaseId)?.filter(({ index }) => index > appliedIndex) ?? [];
      if (left.length > 0) this.#changes.set(leaseId, left);
      else this.#changes.delete(leaseId);
    }
    assert(
      (this.#order.length === 0) === (this.#changes.size === 0),
      'both lists have the same changes',
    );
  }

  #note(index: number, body: CommandBody | Operation): void {
    if (body.kind === 'leaseGrant') this.#add(body.leaseId, { index, kind: 'grant' });
    else if (body.kind === 'leaseRevoke') this.#add(body.leaseId, { index, kind: 'end' });
    else if (body.kind === 'leaseExpire') {
      for (const leaseId of body.leaseIds) this.#add(leaseId, { index, kind: 'end' });
    } else if (body.kind === 'leaseCheckpoint') {
      for (const { leaseId, remainingSeconds } of body.checkpoints) {
        this.#add(leaseId, { index, kind: 'checkpoint', remainingSeconds });
      }
    } else if (body.kind === 'put' && body.leaseId !== NO_ID) {
      this.#add(body.leaseId, { index, kind: 'attach', key: body.key });
    } else if (body.kind === 'txn') {
      for (const each of [...body.txn.success, ...body.txn.failure]) this.#note(index, each);
    } else if (body.kind === 'auth') {
      this.#authIndex = index;
      if (body.change.kind === 'enable') this.#enableIndex = index;
    }
  }

  #add(leaseId: string, change: LeaseChange): void {
    assert(change.index >= (this.#order.at(-1)?.index ?? 0), 'changes are in the order of the log');
    this.#order.push({ index: change.index, leaseId });
    this.#changes.getOrInsert(leaseId, []).push(change);
  }
}
