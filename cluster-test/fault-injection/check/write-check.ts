/**
 * Checks writes against the timeline. An acknowledged write must be present, with its precondition
 * met and in real-time order; a rejected write must be absent; one with an unknown outcome may be
 * either. Every change must match exactly one request, so none is applied twice (S1, S26).
 */
import { ANY, type Change, type WriteRecord } from '../history/record';
import { eventOf, shown, type Breaches } from './breaches';
import type { Nothing, RealTimeOrder, Sight } from './real-time-order';
import { modRevisionOf, type Step, type Timeline } from './timeline';

type Known = Sight | Nothing;

/** A change that may have happened. */
interface OpenChange {
  readonly record: WriteRecord;
  readonly change: Change;
  readonly known: Known;
}

/** Checks each write, in history order. */
export class WriteCheck {
  readonly #timeline: Timeline;
  readonly #order: RealTimeOrder;
  readonly #breaches: Breaches;
  readonly #written = new Set<string>();
  readonly #open = new Map<string, OpenChange[]>();

  constructor(timeline: Timeline, order: RealTimeOrder, breaches: Breaches) {
    this.#timeline = timeline;
    this.#order = order;
    this.#breaches = breaches;
  }

  see(record: WriteRecord): void {
    for (const [key] of record.changes) this.#written.add(key);
    const known = this.#order.before(record.startMs);
    if (record.outcome === 'done') {
      this.#done(record, known);
      return;
    }
    if (record.outcome === 'conflict') this.#conflict(record, known);
    this.#keepOpen(record, known);
  }

  /**
   * Matches the remaining changes to unacknowledged writes. Returns the unknown outcomes settled.
   */
  finish(): number {
    let settled = 0;
    for (const step of this.#timeline.steps) {
      if (step.isExplained || !this.#written.has(step.key)) continue;
      const candidates = this.#open.get(idOfStep(step)) ?? [];
      // Each request explains one change only.
      const [author] = candidates.splice(likelyAuthor(candidates, step), 1);
      if (author === undefined) {
        // A truncated history lacks the last requests.
        if (this.#timeline.isComplete) this.#unexplained(step);
      } else if (author.record.outcome !== 'unknown') this.#deniedAndDone(author.record, step);
      else {
        settled += 1;
        this.#checkCondition(author.record, author.change, step);
        this.#checkOrder(author.record, step.revision, author.known);
      }
    }
    return settled;
  }

  #done(record: WriteRecord, known: Known): void {
    const timeline = this.#timeline;
    let { revision } = record;
    for (const change of record.changes) {
      const step = this.#stepOf(change, revision);
      if (step === undefined) {
        // A truncated history lacks the last revisions.
        if (timeline.isComplete || revision <= timeline.revision) this.#lost(record, change);
        return;
      }
      if (step.isExplained) this.#unexplained(step, record);
      step.isExplained = true;
      step.requestedMs = record.startMs;
      this.#checkCondition(record, change, step);
      revision = step.revision;
    }
    this.#checkOrder(record, revision, known);
    this.#order.saw(record.endMs, revision, record);
  }

  /** The step of a change. API server deletes return no revision, so they match the next step. */
  #stepOf([key, value, expected]: Change, revision: number): Step | undefined {
    const step =
      revision === 0 ? this.#timeline.after(key, expected) : this.#timeline.at(key, revision);
    const isIt = step?.value === value && (revision === 0 || step.revision === revision);
    return isIt ? step : undefined;
  }

  #conflict(record: WriteRecord, known: Known): void {
    const timeline = this.#timeline;
    const isBroken = ([, , expected]: Change, step: Step | undefined): boolean =>
      expected !== ANY && modRevisionOf(step) !== expected;
    let revision: number | undefined = record.revision;
    if (revision > 0) {
      if (revision < known.revision) this.#stale(record, revision, known);
      const at = revision;
      const isTrue = record.changes.some((each) => isBroken(each, timeline.at(each[0], at)));
      if (!isTrue) revision = undefined;
    } else {
      const since = record.changes.map((change) =>
        timeline.firstSince(change[0], known.revision, (step) => isBroken(change, step)),
      );
      revision = since.find((each) => each !== undefined);
    }
    if (revision !== undefined) this.#order.saw(record.endMs, revision, record);
    else if (timeline.isComplete) {
      this.#breaches.add(
        'no spurious conflicts',
        `${record.client} got a conflict for ${nameOf(record)}, but ` +
          `its precondition held throughout`,
        [record, ...record.changes.map(([key]) => eventOf(timeline.at(key, known.revision)))],
      );
    }
  }

  #keepOpen(record: WriteRecord, known: Known): void {
    for (const change of record.changes) {
      const id = idOf(change);
      this.#open.getOrInsert(id, []).push({ record, change, known });
    }
  }

  #lost(record: WriteRecord, [key]: Change): void {
    const { revision } = record;
    const there = this.#timeline.at(key, revision === 0 ? Infinity : revision);
    this.#breaches.add(
      'acknowledged writes are never lost',
      `${record.client} got an acknowledgement for ${nameOf(record)}` +
        (revision === 0 ? '. But ' : ` at revision ${revision}. But at that revision `) +
        `${key} is ${shown(there?.value)}`,
      [record, eventOf(there), eventOf(this.#timeline.after(key, revision))],
    );
  }

  #checkCondition(record: WriteRecord, [key, , expected]: Change, step: Step): void {
    const found = modRevisionOf(step.before);
    if (expected === ANY || found === expected) return;
    this.#breaches.add(
      'preconditions are enforced',
      `${record.client} wanted ${nameOf(record)} only if ${key} was last changed at revision ` +
        `${expected}. It was applied at ${step.revision}, when that was ${found}`,
      [record, eventOf(step.before), eventOf(step)],
    );
  }

  #checkOrder(record: WriteRecord, revision: number, known: Known): void {
    if (revision <= known.revision) this.#stale(record, revision, known);
  }

  #stale(record: WriteRecord, revision: number, known: Known): void {
    this.#breaches.add(
      'linearizable by revision',
      `${nameOf(record)} of ${record.client} began after revision ${known.revision} had been ` +
        `seen, and belongs to revision ${revision}`,
      [known.record, record],
    );
  }

  #deniedAndDone(record: WriteRecord, step: Step): void {
    this.#breaches.add(
      'rejected writes are never applied',
      `${record.client} got a rejection for ${nameOf(record)} ` +
        `(${record.error || 'conflict'}). It was applied at revision ${step.revision}`,
      [record, eventOf(step)],
    );
  }

  #unexplained(step: Step, record?: WriteRecord): void {
    const { key, value, revision } = step;
    const same = this.#timeline.firstSince(key, 0, (each) => each?.value === value) ?? revision;
    const earlier = value === '' || same === revision ? undefined : this.#timeline.at(key, same);
    this.#breaches.add(
      'a request is applied at most once',
      earlier === undefined
        ? `${key} became ${shown(value)} at revision ${revision}, which matches no single request`
        : `${shown(value)} was written to ${key} twice, at revisions ${same} and ${revision}, ` +
            `but requested once`,
      [eventOf(earlier), record, eventOf(step)],
    );
  }
}

/**
 * Picks among requests for the same change (two controllers may send one each). Prefers one with an
 * unknown outcome that started before any client saw the change.
 */
function likelyAuthor(candidates: readonly OpenChange[], { revision }: Step): number {
  const unknown = candidates.flatMap(({ record, known }, index) =>
    record.outcome === 'unknown' ? [{ index, isInTime: known.revision < revision }] : [],
  );
  return (unknown.find(({ isInTime }) => isInTime) ?? unknown[0])?.index ?? 0;
}

/** Describes a write for a message. */
function nameOf({ changes }: WriteRecord): string {
  return changes
    .map(([key, value]) => (value === '' ? `deleting ${key}` : `writing "${value}" to ${key}`))
    .join(' and ');
}

/** Identifies a put by its unique value, and a delete by the revision that it deletes. */
function idOf([key, value, expected]: Change): string {
  return value === '' ? `${key}\n${expected}` : `${key}\n"${value}`;
}

function idOfStep({ key, value, before }: Step): string {
  return idOf([key, value, modRevisionOf(before)]);
}
