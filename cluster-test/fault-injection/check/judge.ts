/**
 * Checks the history that the clients of a real cluster recorded. It shares no code with the store
 * or the API server, and needs no search, because revisions give the order. It makes two passes:
 * the first builds the timeline, and the second checks every response against it.
 */
import { TIMELINE, type History, type HistoryRecord, type LeadRecord } from '../history/record';
import type { LockRecord, SectionRecord } from '../history/record';
import { checkAnswered } from './answer-check';
import { Breaches, eventOf } from './breaches';
import { checkLeads } from './lead-check';
import { LeaseCheck, type LeaseBounds } from './lease-check';
import { checkLocks } from './lock-check';
import { checkOpening } from './opening-check';
import { ReadCheck } from './read-check';
import { RealTimeOrder } from './real-time-order';
import { checkSections } from './section-check';
import { Timeline } from './timeline';
import { checkTransactions } from './transaction-check';
import type { Verdict } from './verdict';
import { WatchCheck } from './watch-check';
import { WriteCheck } from './write-check';

/** The report's label for each kind of record. */
const COUNTED: Readonly<Record<HistoryRecord['kind'], string>> = {
  write: 'writes',
  read: 'reads',
  event: 'watch events',
  watch: 'watches',
  progress: 'progress notifications',
  opening: 'watches without a position',
  watchEnd: 'ended watches',
  lease: 'lease requests',
  pulse: 'writes that time expiries',
  section: 'critical sections',
  lead: 'leadership renewals',
  lock: 'lock requests',
};

/** No profile has an election timeout above a second, and all processes share one clock. */
const LEASE_BOUNDS: LeaseBounds = {
  electionMs: 1_000,
  driftMax: 0,
  stepMs: 5_000,
  mayRenewalsWait: false,
};

/** Checks a history against all guarantees. A legal history has no breaches. */
export function judge(history: History): Verdict {
  const breaches = new Breaches();
  const timeline = readTimeline(history, breaches);
  const order = new RealTimeOrder();
  const writes = new WriteCheck(timeline, order, breaches);
  const reads = new ReadCheck(timeline, order, breaches);
  const watches = new WatchCheck(timeline, order, breaches);
  const leases = new LeaseCheck(timeline, breaches, LEASE_BOUNDS);
  const sections: SectionRecord[] = [];
  const locks: LockRecord[] = [];
  const leads: LeadRecord[] = [];
  const counts = new Map<string, number>();
  const count = (what: string): unknown => counts.set(what, (counts.get(what) ?? 0) + 1);
  const see = (record: HistoryRecord): void => {
    count(COUNTED[record.kind]);
    if ('outcome' in record && record.outcome === 'unknown') count('unknown outcomes');
    checkAnswered(record, breaches);
    if (record.kind === 'write') writes.see(record);
    else if (record.kind === 'read') reads.see(record);
    else if (record.kind === 'lease' || record.kind === 'pulse') leases.see(record);
    else if (record.kind === 'section') sections.push(record);
    else if (record.kind === 'lock') locks.push(record);
    else if (record.kind === 'lead') leads.push(record);
    else if (record.kind === 'opening') checkOpening(record, timeline, order, breaches);
    else watches.see(record);
  };
  for (const record of history) see(record);
  leases.finish();
  counts.set('of these applied', writes.finish());
  watches.finish();
  checkTransactions(timeline, breaches);
  checkLocks(locks, breaches);
  checkSections(sections, breaches);
  checkLeads(leads, breaches);
  return {
    breaches: breaches.list,
    isComplete: timeline.isComplete,
    counts: Object.fromEntries(counts),
  };
}

/** Builds the timeline from the reference watch, which is trusted as long as it has no gaps. */
function readTimeline(history: History, breaches: Breaches): Timeline {
  const timeline = new Timeline();
  for (const record of history) {
    if (record.client !== TIMELINE) continue;
    if (record.kind === 'read') timeline.begin(record);
    if (record.kind === 'watchEnd') {
      timeline.isComplete = record.error === '';
      if (timeline.isComplete) continue;
      const what = `The reference watch did not catch up: ${record.error}`;
      breaches.add('every watch catches up', what, [eventOf(timeline.steps.at(-1)), record]);
    }
    if (record.kind !== 'event') continue;
    const { key, revision } = record;
    const last = timeline.steps.at(-1);
    // A transaction may change several keys at one revision.
    const isSame = revision === last?.revision && timeline.at(key, revision)?.revision !== revision;
    if (!isSame && revision !== timeline.revision + 1) {
      breaches.add(
        'a revision rises by one',
        `The reference watch delivered revision ${revision} after ${timeline.revision}`,
        [eventOf(last), record],
      );
      if (revision <= timeline.revision) continue;
    }
    timeline.add(record);
  }
  return timeline;
}
