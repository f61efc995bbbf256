/** Checks that, in a real run, a leased key is not deleted before its TTL has passed (S40). */
import type { LeaseRecord } from '../history/record';
import { eventOf, type Breaches } from './breaches';
import { Complaints } from './complaints';
import { LeaseTimes } from './lease-times';
import type { Step, Timeline } from './timeline';

/** Collects the requests for each lease, and compares them with the deletion of its key. */
export class LeaseCheck {
  readonly #timeline: Timeline;
  readonly #breaches: Breaches;
  readonly #leases = new Map<string, LeaseRecord[]>();

  constructor(timeline: Timeline, breaches: Breaches) {
    this.#timeline = timeline;
    this.#breaches = breaches;
  }

  see(record: LeaseRecord): void {
    const records = this.#leases.get(record.leaseId);
    if (records === undefined) this.#leases.set(record.leaseId, [record]);
    else records.push(record);
  }

  /** Must run before `WriteCheck.finish`, because the end of a lease explains a deletion. */
  finish(): void {
    for (const [leaseId, records] of this.#leases) {
      const end = this.#endOf(records[0]?.key ?? '');
      if (end === undefined) continue;
      end.isExplained = true;
      this.#check(leaseId, records, end);
    }
  }

  #check(leaseId: string, records: readonly LeaseRecord[], end: Step): void {
    const complaints = new Complaints();
    const times = new LeaseTimes(complaints);
    const promises = records.filter(({ ttlMs }) => ttlMs > 0);
    times.granted(leaseId, (promises[0]?.ttlMs ?? 0) / 1_000);
    if (records.some(({ action }) => action === 'revoke')) times.revoking(leaseId);
    // The watch sees the deletion slightly late, so this cannot give a false positive.
    times.ended(leaseId, end.atMs);
    for (const { startMs } of promises) times.renewed(leaseId, startMs);
    const last = promises.at(-1);
    if (complaints.isEmpty || last === undefined) return;
    this.#breaches.add(
      'a lease never expires early',
      `${last.client} had lease ${leaseId} for ${last.ttlMs} ms more, and its key was deleted ` +
        `after ${(end.atMs - last.startMs).toFixed(0)} ms`,
      [last, eventOf(end.before), eventOf(end)],
    );
  }

  /** The step that deleted a lease's key. Each such key is written only once. */
  #endOf(key: string): Step | undefined {
    const put = this.#timeline.after(key, 0);
    return put === undefined ? undefined : this.#timeline.after(key, put.revision);
  }
}
