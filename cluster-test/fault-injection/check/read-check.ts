/**
 * Checks reads against the timeline. Each response must be the state at its revision. It must not
 * be older than a revision that any client had seen before or, for a session read, that the same
 * client had seen (S1, S50).
 */
import { coversValue, type Found, type HistoryRecord, type ReadRecord } from '../history/record';
import { eventOf, shown, type Breaches } from './breaches';
import type { Invariant } from './invariants';
import type { RealTimeOrder } from './real-time-order';
import type { Step, Timeline } from './timeline';

/** The oldest revision that a read may return, and the record that shows it. */
interface Bound {
  readonly revision: number;
  readonly record?: HistoryRecord | undefined;
}

/** Checks each read, in history order. */
export class ReadCheck {
  readonly #timeline: Timeline;
  readonly #order: RealTimeOrder;
  readonly #breaches: Breaches;

  constructor(timeline: Timeline, order: RealTimeOrder, breaches: Breaches) {
    this.#timeline = timeline;
    this.#order = order;
    this.#breaches = breaches;
  }

  see(record: ReadRecord): void {
    const { error, freshness, revision } = record;
    if (error !== '') {
      if (freshness === 'final') this.#unanswered(record);
      return;
    }
    const known = this.#expected(record);
    if (revision > 0) this.#whole(record, revision, known);
    else if (freshness === 'final') this.#compare(record, this.#timeline.revision);
    else this.#single(record, known);
  }

  #expected({ freshness, client, startMs }: ReadRecord): Bound {
    if (freshness === 'past') return { revision: 0 };
    if (typeof freshness === 'number') return { revision: freshness };
    return freshness === 'session' ? this.#order.ownBefore(client) : this.#order.before(startMs);
  }

  /** Checks a response that includes its revision. */
  #whole(record: ReadRecord, revision: number, known: Bound): void {
    if (revision < known.revision) this.#stale(record, revision, known);
    this.#compare(record, revision);
    this.#order.saw(record.endMs, revision, record);
  }

  /**
   * Checks a single-object read without a revision. It may match any revision it could have seen.
   */
  #single(record: ReadRecord, known: Bound): void {
    const { range: key, found } = record;
    const timeline = this.#timeline;
    const [first] = found;
    if (first === undefined) {
      const since = timeline.firstSince(key, known.revision, (step) => (step?.value ?? '') === '');
      if (since !== undefined) this.#order.saw(record.endMs, since, record);
      else if (timeline.isComplete) this.#wrong(record, key, known.revision);
      return;
    }
    const modRevision = first[2];
    this.#compare(record, modRevision);
    const next = timeline.after(key, modRevision);
    if (next !== undefined && next.revision <= known.revision) {
      this.#stale(record, modRevision, known);
    }
    this.#order.saw(record.endMs, Math.max(modRevision, known.revision), record);
  }

  /** Reports the first difference between a response and the state at `revision`. */
  #compare(record: ReadRecord, revision: number): void {
    const timeline = this.#timeline;
    if (revision > timeline.revision && !timeline.isComplete) return;
    const found = new Map(record.found.map((each) => [each[0], each]));
    for (const key of timeline.keysIn(record)) {
      const step = timeline.at(key, revision);
      const wanted = step !== undefined && coversValue(record, step.value) ? step : undefined;
      const is = found.get(key);
      found.delete(key);
      if (!isSame(is, wanted)) {
        this.#wrong(record, key, revision);
        return;
      }
    }
    for (const key of found.keys()) {
      this.#wrong(record, key, revision);
      return;
    }
  }

  #wrong(record: ReadRecord, key: string, revision: number): void {
    const found = record.found.filter(([each]) => each === key);
    const step = this.#timeline.at(key, revision);
    const is = describe(found[0]?.[1], found[0]?.[2]);
    const ought = describe(step?.value, step?.revision);
    const label = record.label === '' ? '' : ` with the label ${record.label}`;
    this.#breaches.add(
      record.freshness === 'final' ? 'final states' : 'a read matches its revision',
      `${record.client} read ${record.range === '' ? 'everything' : record.range}${label} at ` +
        `revision ${revision} and found ${key} to be ${is}. It was ${ought}`,
      [{ ...record, found }, eventOf(step), eventOf(this.#timeline.after(key, revision))],
    );
  }

  #stale(record: ReadRecord, revision: number, known: Bound): void {
    const { client, range, freshness } = record;
    const next = this.#timeline.after(range, revision);
    const missed = next !== undefined && next.revision <= known.revision ? next : undefined;
    const [rule, who] = staleRule(freshness);
    this.#breaches.add(
      rule,
      `${client} read ${range} after ${who} revision ${known.revision}, and got the state of ` +
        `revision ${revision}`,
      [known.record, eventOf(missed), { ...record, found: record.found.slice(0, 3) }],
    );
  }

  #unanswered(record: ReadRecord): void {
    this.#breaches.add(
      'a healed majority responds',
      `All faults were healed, and ${record.client} still could not be read: ${record.error}`,
      [record],
    );
  }
}

function staleRule(freshness: ReadRecord['freshness']): readonly [rule: Invariant, who: string] {
  if (typeof freshness === 'number') return ['a read is as fresh as requested', 'it had named'];
  return freshness === 'session'
    ? ['reads are monotonic per client', 'it had itself seen']
    : ['linearizable by revision', 'a client had seen'];
}

function isSame(found: Found | undefined, step: Step | undefined): boolean {
  if (found === undefined || step === undefined) return found === step;
  const [, value, modRevision, createRevision, version] = found;
  return (
    value === step.value &&
    modRevision === step.revision &&
    (createRevision === 0 || createRevision === step.createRevision) &&
    (version === 0 || version === step.version)
  );
}

function describe(value: string | undefined, revision = 0): string {
  return value === undefined || value === ''
    ? 'not there'
    : `${shown(value)} of revision ${revision}`;
}
