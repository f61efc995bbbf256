/** Collects the breaches found in a history, and formats values for their messages. */
import { TIMELINE, type EventRecord, type HistoryRecord } from '../history/record';
import type { Invariant } from './invariants';
import type { Step } from './timeline';
import type { Breach } from './verdict';

/** Breaches kept per rule: one failure has many consequences, and the first are the most useful. */
const KEPT = 5;

/** Breaches in the order in which they were found. */
export class Breaches {
  readonly list: Breach[] = [];
  readonly #counts = new Map<Invariant, number>();

  /**
   * Adds a breach. `what` describes it and `records` are the evidence; undefined ones are dropped.
   */
  add(rule: Invariant, what: string, records: readonly (HistoryRecord | undefined)[]): void {
    const count = (this.#counts.get(rule) ?? 0) + 1;
    this.#counts.set(rule, count);
    if (count > KEPT) return;
    const shown = [...new Set(records)].filter((record) => record !== undefined);
    this.list.push({ rule, what, records: shown.sort((a, b) => timeOf(a) - timeOf(b)) });
  }
}

/** The time of an instantaneous record, or the end time of a request. */
export function timeOf(record: HistoryRecord): number {
  return 'atMs' in record ? record.atMs : record.endMs;
}

/** Converts a timeline step back to the event that the reference watch delivered. */
export function eventOf(step: Step | undefined): EventRecord | undefined {
  if (step === undefined) return undefined;
  const { key, revision, value, version, atMs, before } = step;
  const type = value === '' ? 'deleted' : version === 1 ? 'added' : 'modified';
  const previous = before?.value ?? '';
  return {
    kind: 'event',
    client: TIMELINE,
    atMs,
    type,
    key,
    revision,
    value,
    version,
    previous,
  };
}

/** Formats a value for a message; an absent or empty value is "nothing". */
export function shown(value: string | undefined): string {
  return value === undefined || value === '' ? 'nothing' : `"${value}"`;
}
