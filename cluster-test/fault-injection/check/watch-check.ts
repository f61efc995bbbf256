/**
 * Checks watches against the timeline. Each must deliver every change in its selection from its
 * start revision on, once, in order and with the previous value, also across reconnects (S31, S32).
 * Progress must be safe to resume after: not past a missing event, and never backwards (S34, S36).
 * With a label selector, gaining the label is an add and losing it is a delete (T5).
 */
import {
  coversKey,
  coversValue,
  type EventRecord,
  type ProgressRecord,
  type Selection,
  type WatchEndRecord,
  type WatchRecord,
} from '../history/record';
import { eventOf, type Breaches } from './breaches';
import type { RealTimeOrder } from './real-time-order';
import { firstAbove, type Step, type Timeline } from './timeline';

interface RunningWatch {
  readonly opened: WatchRecord;
  /** Timeline index of the next step to check. */
  next: number;
  /** The newest event or progress notification. */
  last: EventRecord | ProgressRecord | undefined;
}

/** What a watch has to deliver next. */
interface Due {
  readonly type: EventRecord['type'];
  readonly step: Step;
}

/** Checks everything that watches deliver, in history order. */
export class WatchCheck {
  readonly #timeline: Timeline;
  readonly #order: RealTimeOrder;
  readonly #breaches: Breaches;
  readonly #running = new Map<string, RunningWatch>();

  constructor(timeline: Timeline, order: RealTimeOrder, breaches: Breaches) {
    this.#timeline = timeline;
    this.#order = order;
    this.#breaches = breaches;
  }

  see(record: WatchRecord | EventRecord | ProgressRecord | WatchEndRecord): void {
    const { client } = record;
    if (record.kind === 'watch') {
      const next = firstAbove(this.#timeline.steps, record.after);
      this.#running.set(client, { opened: record, next, last: undefined });
      return;
    }
    const watch = this.#running.get(client);
    if (watch === undefined) return;
    if (record.kind === 'event') this.#event(watch, record);
    else if (record.kind === 'progress') this.#progress(watch, record);
    else this.#running.delete(client);
  }

  /** Checks that every watch that is still open has delivered all its events. */
  finish(): void {
    if (!this.#timeline.isComplete) return;
    for (const watch of this.#running.values()) {
      const due = this.#due(watch);
      if (due !== undefined) this.#missing(watch, due, 'the end of the run', undefined);
    }
  }

  #event(watch: RunningWatch, event: EventRecord): void {
    const timeline = this.#timeline;
    if (event.revision > timeline.revision && !timeline.isComplete) return;
    const due = this.#due(watch);
    if (due === undefined || event.revision < due.step.revision) {
      const wanted = due === undefined ? 'nothing' : `revision ${due.step.revision}`;
      this.#wrong(watch, event, due, `Expected ${wanted} next`);
    } else if (event.revision > due.step.revision) {
      this.#missing(watch, due, `revision ${event.revision}`, event);
    } else if (!isSame(event, due)) {
      const previous = due.step.before?.value ?? '';
      const ought = `${due.type} ${due.step.key} "${due.step.value}", before "${previous}"`;
      this.#wrong(watch, event, due, `Revision ${event.revision} is: ${ought}`);
    } else {
      watch.next += 1;
      watch.last = event;
      this.#order.saw(event.atMs, event.revision, event);
    }
  }

  #progress(watch: RunningWatch, progress: ProgressRecord): void {
    const due = this.#due(watch);
    const reached = watch.last?.revision ?? watch.opened.after;
    if (due !== undefined && due.step.revision <= progress.revision) {
      this.#missing(watch, due, `the progress up to revision ${progress.revision}`, progress);
    } else if (progress.revision < reached) {
      this.#breaches.add(
        'watch progress never goes backwards',
        `${progress.client} (${nameOf(watch.opened)}) got the progress up to revision ` +
          `${progress.revision} when it was past revision ${reached}`,
        [watch.opened, watch.last, progress],
      );
      this.#running.delete(progress.client);
    } else {
      watch.last = progress;
      this.#order.saw(progress.atMs, progress.revision, progress);
    }
  }

  /** Advances to the next step that the watch must deliver. */
  #due(watch: RunningWatch): Due | undefined {
    const { steps } = this.#timeline;
    for (; watch.next < steps.length; watch.next++) {
      const step = steps[watch.next] as Step;
      const type = typeFor(watch.opened, step);
      if (type !== undefined) return { type, step };
    }
    return undefined;
  }

  #missing(
    watch: RunningWatch,
    { step }: Due,
    what: string,
    record: EventRecord | ProgressRecord | undefined,
  ): void {
    const { client } = watch.opened;
    this.#breaches.add(
      'a watch is complete, in order, each event once',
      `${client} (${nameOf(watch.opened)}) got ${what} without revision ${step.revision}, a ` +
        `change of ${step.key}`,
      [watch.opened, watch.last, eventOf(step), record],
    );
    // Stop checking this watch: errors after the first gap add no information.
    this.#running.delete(client);
  }

  #wrong(watch: RunningWatch, event: EventRecord, due: Due | undefined, ought: string): void {
    const { client } = watch.opened;
    this.#breaches.add(
      'a watch is complete, in order, each event once',
      `${client} (${nameOf(watch.opened)}) got: revision ${event.revision}, ${event.type} ` +
        `${event.key} "${event.value}", before "${event.previous ?? ''}". ${ought}`,
      [watch.opened, watch.last, event, eventOf(due?.step)],
    );
    this.#running.delete(client);
  }
}

/** The event type of a change for a selection; undefined if the selection is not affected. */
export function typeFor(selection: Selection, step: Step): EventRecord['type'] | undefined {
  if (!coversKey(selection, step.key)) return undefined;
  const was = step.before !== undefined && coversValue(selection, step.before.value);
  if (coversValue(selection, step.value)) return was ? 'modified' : 'added';
  return was ? 'deleted' : undefined;
}

function isSame(event: EventRecord, { type, step }: Due): boolean {
  return (
    event.type === type &&
    event.key === step.key &&
    event.value === (type === 'deleted' ? '' : step.value) &&
    (event.version === 0 || event.version === step.version) &&
    (event.previous === null || event.previous === (step.before?.value ?? ''))
  );
}

function nameOf({ range, label }: Selection): string {
  return `${range === '' ? 'everything' : range}${label === '' ? '' : `, label ${label}`}`;
}
