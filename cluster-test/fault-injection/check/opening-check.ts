/**
 * Checks watches that choose their own position (K6). The position is not reported, but the first
 * change or bookmark after the initial events implies it. It must be as fresh as requested, and
 * precede every write that started after the response had arrived.
 */
import type { Found, OpeningRecord } from '../history/record';
import { Breaches, eventOf } from './breaches';
import { ReadCheck } from './read-check';
import { RealTimeOrder } from './real-time-order';
import { firstAbove, type Step, type Timeline } from './timeline';
import { typeFor, WatchCheck } from './watch-check';

/** One way to divide a watch's events: the first `count` are its initial ones. */
interface Reading {
  readonly record: OpeningRecord;
  readonly count: number;
  readonly timeline: Timeline;
  /** The oldest position that the request allows. */
  readonly oldest: number;
}

/** The writes up to this record must have been checked, and so matched to their steps. */
export function checkOpening(
  record: OpeningRecord,
  timeline: Timeline,
  order: RealTimeOrder,
  breaches: Breaches,
): void {
  const { freshness, startMs } = record;
  const named = freshness === 'past' ? 0 : freshness;
  const oldest = named === 'linearizable' ? order.before(startMs).revision : named;
  const readings = initialCounts(record).map((count) => ({ record, count, timeline, oldest }));
  const passes = (reading: Reading, check: typeof checkContent): boolean => {
    const found = new Breaches();
    check(reading, found);
    return found.list.length === 0;
  };
  const plausible = readings.filter((reading) => passes(reading, checkContent));
  if (plausible.some((reading) => passes(reading, checkTiming))) return;
  const reported = plausible[0] ?? readings.at(-1);
  if (reported === undefined) return;
  checkContent(reported, breaches);
  checkTiming(reported, breaches);
}

/** Without a bookmark after the initial events, a later ADDED looks like one of them. */
function initialCounts({ initial, events }: OpeningRecord): number[] {
  if (initial === 'none') return [0];
  const other = events.findIndex((event) => event.kind !== 'event' || event.type !== 'added');
  const added = other === -1 ? events.length : other;
  return initial === 'marked' ? [added] : Array.from({ length: added + 1 }, (_, count) => count);
}

function foundIn({ events }: OpeningRecord, count: number): Found[] {
  return events
    .slice(0, count)
    .flatMap((each): Found[] =>
      each.kind === 'event' ? [[each.key, each.value, each.revision, 0, 0]] : [],
    );
}

/** The latest position that the events allow. Undefined if the watch ended before showing it. */
function positionOf({ events }: OpeningRecord, count: number): number | undefined {
  const next = events[count];
  return next && (next.kind === 'event' ? next.revision - 1 : next.revision);
}

/** The initial events must be the state at the position, and the others all changes after it. */
function checkContent({ record, count, timeline }: Reading, breaches: Breaches): void {
  const { client, range, label, startMs, openedMs, initial, events } = record;
  const revision = positionOf(record, count);
  if (revision === undefined) return;
  // These events are checked after their time, so they must not enter the run's own order.
  const order = new RealTimeOrder();
  if (initial === 'marked' && events[count]?.kind !== 'progress') {
    const what = `${client} got a change before the bookmark that ends its initial events`;
    breaches.add('a watch is complete, in order, each event once', what, [events[count]]);
  }
  if (initial !== 'none') {
    const call = { client, startMs, endMs: openedMs, error: '', range, label, revision };
    const read = {
      kind: 'read',
      ...call,
      freshness: 'past',
      found: foundIn(record, count),
    } as const;
    new ReadCheck(timeline, order, breaches).see(read);
  }
  const watch = new WatchCheck(timeline, order, breaches);
  watch.see({ kind: 'watch', client, atMs: openedMs, range, label, after: revision });
  for (const event of events.slice(count)) watch.see(event);
}

function checkTiming({ record, count, timeline, oldest }: Reading, breaches: Breaches): void {
  const { client, range, events } = record;
  const position = positionOf(record, count);
  const evidence = { ...record, events: events.slice(0, count + 1).slice(-3) };
  if (position !== undefined && position < oldest) {
    breaches.add(
      'a read is as fresh as requested',
      `${client} had to watch ${range} from revision ${oldest} on, and began at ${position} at most`,
      [evidence],
    );
  }
  const reached = position ?? Math.max(0, ...events.map(({ revision }) => revision));
  const missed = missedStep(record, reached, timeline);
  if (missed !== undefined) {
    breaches.add(
      'an open watch delivers every later write',
      `${client} had opened its watch of ${range} when the write of ${missed.key} at revision ` +
        `${missed.revision} began, and got no event for it`,
      [evidence, eventOf(missed)],
    );
  }
}

/** The first selected change up to `position` whose request started after the watch had opened. */
function missedStep(
  record: OpeningRecord,
  position: number,
  { steps }: Timeline,
): Step | undefined {
  let missed: Step | undefined;
  for (let at = firstAbove(steps, position) - 1; at >= 0; at--) {
    const step = steps[at] as Step;
    if (step.atMs < record.openedMs) break;
    if (step.requestedMs > record.openedMs && typeFor(record, step) !== undefined) missed = step;
  }
  return missed;
}
