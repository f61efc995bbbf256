/** The history recorder that all clients of a run share. */
import type { Acknowledged } from '../check/wal-check';
import type { HistoryWriter } from '../history/history-file';
import type { HistoryRecord, WriteRecord } from '../history/record';
import { valueBytes } from './stored-text';

/** More changes than a WAL holds at the workloads' rate. */
const ACKNOWLEDGED_KEPT = 100_000;

/** The timestamp for a record, rounded to 0.01 ms to keep the history short. */
export function nowMs(): number {
  return Math.round(performance.now() * 100) / 100;
}

/** Resolves after `ms` milliseconds. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Writes the history, and counts requests and errors. */
export class Notebook {
  readonly errors = new Map<string, number>();
  /** The latest acknowledged changes whose revision is known. */
  readonly acknowledged: Acknowledged[] = [];
  operations = 0;
  /** The keys and values of all writes, whatever their outcome. */
  writtenBytes = 0;
  readonly #writer: HistoryWriter;

  constructor(writer: HistoryWriter) {
    this.#writer = writer;
  }

  /** The revision of the write that was acknowledged last; 0 before the first. */
  get newestRevision(): number {
    return this.acknowledged.at(-1)?.revision ?? 0;
  }

  /** Must be called at the record's own time, because a history is in time order. */
  add(record: HistoryRecord): void {
    this.#writer.add(record);
    if (!('error' in record) || record.kind === 'watchEnd') return;
    this.operations += 1;
    const { error } = record;
    if (error !== '') this.errors.set(error, (this.errors.get(error) ?? 0) + 1);
    if (record.kind === 'write') this.#remember(record);
  }

  #remember({ outcome, revision, changes }: WriteRecord): void {
    for (const [key, value] of changes) this.writtenBytes += key.length + valueBytes(key, value);
    if (outcome !== 'done' || revision === 0) return;
    const { acknowledged } = this;
    for (const [key, value] of changes) acknowledged.push({ revision, key, value });
    if (acknowledged.length > 2 * ACKNOWLEDGED_KEPT) acknowledged.splice(0, ACKNOWLEDGED_KEPT);
  }
}
