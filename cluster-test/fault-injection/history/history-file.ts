/**
 * The history file format: one record per line, as a JSON array without field names, about 150
 * bytes each. If the process dies, the file stays readable; at most its last line is torn.
 */
import { closeSync, openSync, readSync, writeSync } from 'node:fs';
import type { History, HistoryRecord } from './record';

type Kind = HistoryRecord['kind'];
type Field<K extends Kind> = Exclude<keyof Extract<HistoryRecord, { kind: K }>, 'kind'>;

const CALL = ['client', 'startMs', 'endMs', 'error'] as const;

/** The fields of each kind of record, in line order. Only the last may be optional. */
const LISTED = {
  write: [...CALL, 'changes', 'outcome', 'revision'],
  read: [...CALL, 'range', 'label', 'freshness', 'revision', 'found'],
  watch: ['client', 'atMs', 'range', 'label', 'after'],
  event: ['client', 'atMs', 'type', 'key', 'revision', 'value', 'version', 'previous'],
  progress: ['client', 'atMs', 'revision'],
  opening: [
    'client',
    'startMs',
    'openedMs',
    'atMs',
    'range',
    'label',
    'freshness',
    'initial',
    'events',
  ],
  watchEnd: ['client', 'atMs', 'error'],
  lease: [...CALL, 'action', 'leaseId', 'ttlMs', 'key', 'revision', 'term', 'arrivedMs'],
  pulse: [...CALL, 'term', 'revision'],
  section: [...CALL, 'lock', 'isShared', 'fencingRevision', 'keptUntilMs', 'isTold', 'call'],
  lead: ['client', 'startMs', 'endMs', 'election'],
  lock: [...CALL, 'lock', 'action', 'outcome', 'holder'],
} as const satisfies { readonly [K in Kind]: readonly Field<K>[] };

/** The fields that a record has and its list lacks. The checkers would never see them. */
type Unlisted = { [K in Kind]: Exclude<Field<K>, (typeof LISTED)[K][number]> }[Kind];

/** This assignment does not compile while a field is unlisted. */
const FIELDS: Record<Kind, readonly string[]> & Record<Unlisted, never> = LISTED;

const READ_BYTES = 1 << 20;

/** Appends records to a file, with one write per turn of the event loop. */
export class HistoryWriter {
  readonly #file: number;
  #lines = '';
  #isOpen = true;

  constructor(path: string) {
    this.#file = openSync(path, 'w');
  }

  /** Records that arrive after `close` are dropped. */
  add(record: HistoryRecord): void {
    if (!this.#isOpen) return;
    if (this.#lines === '') setImmediate(() => this.#flush());
    this.#lines += lineOf(record);
  }

  close(): void {
    this.#flush();
    this.#isOpen = false;
    closeSync(this.#file);
  }

  #flush(): void {
    if (this.#lines !== '') writeSync(this.#file, this.#lines);
    this.#lines = '';
  }
}

/** The history in a file. Each iteration reads the file again. */
export function readHistory(path: string): History {
  return { [Symbol.iterator]: () => recordsOf(path) };
}

function* recordsOf(path: string): Generator<HistoryRecord> {
  const file = openSync(path, 'r');
  try {
    const buffer = Buffer.alloc(READ_BYTES);
    let rest = Buffer.alloc(0);
    for (let size = readSync(file, buffer); size > 0; size = readSync(file, buffer)) {
      const bytes = Buffer.concat([rest, buffer.subarray(0, size)]);
      const end = bytes.lastIndexOf('\n');
      rest = Buffer.from(bytes.subarray(end + 1));
      if (end === -1) continue;
      for (const line of bytes.toString('utf8', 0, end).split('\n')) yield recordOf(line);
    }
  } finally {
    closeSync(file);
  }
}

function lineOf(record: HistoryRecord): string {
  const fields = record as unknown as Readonly<Record<string, unknown>>;
  const values = FIELDS[record.kind].map((name) => fields[name]);
  // JSON would turn an absent field into null.
  if (values.at(-1) === undefined) values.pop();
  return `${JSON.stringify([record.kind, ...values])}\n`;
}

function recordOf(line: string): HistoryRecord {
  const [kind, ...values] = JSON.parse(line) as [Kind, ...unknown[]];
  const record: Record<string, unknown> = { kind };
  FIELDS[kind].slice(0, values.length).forEach((name, index) => (record[name] = values[index]));
  return record as unknown as HistoryRecord;
}
