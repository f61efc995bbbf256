/**
 * Checks leases against real time (S40 to S46), in real and in simulated runs. Each grant has a key
 * of its own, whose deletion is the end of the lease. No rule assumes a speed or knows the faults:
 * the store owes a renewal or an expiry only while a client has seen its leader at work.
 */
import { SCATTERED } from '../history/places';
import type { LeaseRecord, PulseRecord } from '../history/record';
import { eventOf, type Breaches } from './breaches';
import { Complaints } from './complaints';
import { LeaseTimes } from './lease-times';
import type { Step, Timeline } from './timeline';

/** The settings of the cluster that the rules depend on. */
export interface LeaseBounds {
  /** What a new leader adds to each TTL. */
  readonly electionMs: number;
  /** The fraction by which a member's clock may run fast or slow. */
  readonly driftMax: number;
  /** The longest time between two expiries that are due, while writes succeed. */
  readonly stepMs: number;
  /** Whether the leases get checkpoints, for whose apply a renewal waits and may time out. */
  readonly mayRenewalsWait: boolean;
}

/** An expiry needs one write. The other pulses allow for its retry and for a busy leader. */
const STEP_PULSES = 10;
/** The library rounds a value's deadline up to a second, and then its TTL. */
const ROUNDING_MS = 2_000;

/** Collects the requests for each grant, and compares them with the deletion of its key. */
export class LeaseCheck {
  readonly #timeline: Timeline;
  readonly #breaches: Breaches;
  readonly #bounds: LeaseBounds;
  /** By key. */
  readonly #grants = new Map<string, LeaseRecord[]>();
  /** By lease id. */
  readonly #revokes = new Map<string, LeaseRecord[]>();
  readonly #pulses: PulseRecord[] = [];
  /** Values with different TTLs share leases, and a new leader gives a lease its full TTL. */
  #valuesTtlMs = 0;

  constructor(timeline: Timeline, breaches: Breaches, bounds: LeaseBounds) {
    this.#timeline = timeline;
    this.#breaches = breaches;
    this.#bounds = bounds;
  }

  see(record: LeaseRecord | PulseRecord): void {
    if (record.kind === 'pulse') this.#pulses.push(record);
    else if (record.action === 'revoke') this.#revokes.getOrInsert(record.leaseId, []).push(record);
    else this.#grants.getOrInsert(record.key, []).push(record);
    if (record.kind === 'lease' && record.action === 'set') {
      this.#valuesTtlMs = Math.max(this.#valuesTtlMs, record.ttlMs + ROUNDING_MS);
    }
  }

  /** Must run before `WriteCheck.finish`, because the end of a lease explains a deletion. */
  finish(): void {
    for (const [key, records] of this.#grants) {
      const [grant] = records;
      const put = this.#timeline.after(key, 0);
      const end = this.#endOf(key);
      if (end !== undefined) end.isExplained = true;
      // A pipelined put that overtook its grant belongs to an earlier lease.
      if (!grant?.ttlMs || put === undefined || put.revision <= grant.revision) continue;
      this.#checkExpired(grant, records, end);
      if (this.#mayBeRevoked(grant, end)) continue;
      this.#checkLasted(grant, records, end);
      this.#checkRenewed(records);
    }
    if (this.#timeline.isComplete) this.#checkScattered();
  }

  /** A revoke with an unknown outcome may be applied at any time, also to a later grant. */
  #mayBeRevoked({ leaseId }: LeaseRecord, end: Step | undefined): boolean {
    return (this.#revokes.get(leaseId) ?? []).some(({ error, revision, startMs }) =>
      error === ''
        ? revision === end?.revision
        : error !== 'STORE_LEASE_NOT_FOUND' && startMs <= (end?.atMs ?? Infinity),
    );
  }

  #checkLasted(grant: LeaseRecord, records: readonly LeaseRecord[], end: Step | undefined): void {
    // The watch and the holder both learn of the end late, so this cannot give a false positive.
    const gone = records.find(({ ttlMs, error }) => ttlMs === 0 && error === '');
    const endMs = Math.min(end?.atMs ?? Infinity, gone?.endMs ?? Infinity);
    const complaints = new Complaints();
    const times = new LeaseTimes(complaints, this.#bounds.driftMax);
    const promises = records.filter(({ ttlMs }) => ttlMs > 0);
    times.granted(grant.key, grant.ttlMs / 1_000);
    times.ended(grant.key, endMs);
    for (const { startMs } of promises) times.renewed(grant.key, startMs);
    if (complaints.isEmpty) return;
    const last = promises.at(-1) ?? grant;
    this.#breaches.add(
      'a lease never expires early',
      `${last.client} had ${nameOf(last)} for ${last.ttlMs} ms more, and it ended ` +
        `after ${(endMs - last.startMs).toFixed(0)} ms`,
      [last, gone, eventOf(end?.before), eventOf(end)],
    );
  }

  /** A renewal is on time if the leader that served the previous one has it within the TTL. */
  #checkRenewed(records: readonly LeaseRecord[]): void {
    const { driftMax, mayRenewalsWait } = this.#bounds;
    let last: LeaseRecord | undefined;
    for (const record of records) {
      const { ttlMs, term, arrivedMs, error } = record;
      if (ttlMs > 0) last = record;
      if (ttlMs > 0 || term === 0 || term !== last?.term) continue;
      const spareMs = last.startMs + last.ttlMs / (1 + driftMax) - arrivedMs;
      if (spareMs <= 0 || (mayRenewalsWait && error !== '')) continue;
      this.#breaches.add(
        'a renewal that arrives on time succeeds',
        `The leader of term ${term} had a renewal of ${nameOf(record)} ${spareMs.toFixed(0)} ms ` +
          `before its deadline, and ${record.client} got ${error || 'the TTL 0'}`,
        [last, record],
      );
    }
  }

  /**
   * Each leader has its own deadline for a lease: at most the TTL and an election timeout after its
   * first pulse. From then on, each step must end this lease or one that may be due before it.
   */
  #checkExpired(grant: LeaseRecord, records: readonly LeaseRecord[], end: Step | undefined): void {
    // A renewal that has failed may still be on its way.
    if (records.some(({ error }) => error !== '')) return;
    const { electionMs, driftMax, stepMs } = this.#bounds;
    const last = records.at(-1) ?? grant;
    const lastsMs = electionMs + (grant.action === 'set' ? this.#valuesTtlMs : grant.ttlMs);
    const endRevision = end?.revision ?? this.#timeline.revision + 1;
    let term = 0;
    let dueMs = 0;
    let overdue: PulseRecord[] = [];
    for (const pulse of this.#pulses) {
      if (pulse.revision >= endRevision) return;
      if (pulse.startMs < last.endMs) continue;
      if (pulse.term !== term) {
        [term, dueMs, overdue] = [pulse.term, pulse.endMs + lastsMs / (1 - driftMax), []];
      }
      if (pulse.startMs < dueMs) continue;
      const [first = pulse] = overdue;
      if (overdue.push(pulse) <= STEP_PULSES || pulse.startMs - first.endMs < stepMs) continue;
      overdue = [pulse];
      if (this.#hasEndedOne(first, pulse, dueMs)) continue;
      this.#breaches.add(
        'a lease expires in time',
        `${last.client} abandoned ${nameOf(last)} with ${grant.ttlMs} ms left. It still existed ` +
          `${(pulse.startMs - last.endMs).toFixed(0)} ms later, and the leader was not expiring others`,
        [last, first, pulse, eventOf(end)],
      );
      return;
    }
  }

  /** Whether a lease whose promised time was over by `dueMs` ended between two pulses. */
  #hasEndedOne(from: PulseRecord, to: PulseRecord, dueMs: number): boolean {
    return [...this.#grants].some(([key, records]) => {
      const revision = this.#endOf(key)?.revision ?? 0;
      if (revision < from.revision || revision > to.revision) return false;
      return records.every(({ startMs, ttlMs }) => startMs + ttlMs <= dueMs);
    });
  }

  #checkScattered(): void {
    for (const put of this.#timeline.steps) {
      if (!put.key.startsWith(SCATTERED) || put.value === '') continue;
      const [key = ''] = put.value.split(' ');
      const end = this.#endOf(key);
      const own = this.#endOf(put.key);
      if (end?.revision === own?.revision) continue;
      const what = `${put.key} and ${key} had one lease, and were not deleted in one revision`;
      this.#breaches.add('the keys of a lease end with it', what, [put, end, own].map(eventOf));
    }
  }

  /** The step that deleted a lease's key. Each such key is written only once. */
  #endOf(key: string): Step | undefined {
    const put = this.#timeline.after(key, 0);
    return put === undefined ? undefined : this.#timeline.after(key, put.revision);
  }
}

function nameOf({ leaseId, key }: LeaseRecord): string {
  return leaseId === '' ? `the value of ${key}` : `lease ${leaseId} of ${key}`;
}
