/** The applied writes that the WAL has, with a cursor that follows a state's changes. Pure. */
import { crc32 } from '../../base/encoding/crc32';
import type { Entry } from '../../raft';
import type { Command } from '../../store/command';
import type { KeyValue } from '../../store/kv';
import { decodeEntry } from '../../store/replica';
import { stepsOf } from './doubts';

/** An entry that may have changed keys. */
export interface AppliedWrite {
  readonly index: number;
  readonly term: number;
  readonly command: Command;
}

const WRITES = new Set<Command['kind']>([
  'put',
  'deleteRange',
  'txn',
  'leaseRevoke',
  'leaseExpire',
]);

/** The cursor starts at the oldest write. */
export class AppliedWrites {
  readonly #writes: AppliedWrite[] = [];
  /** The places of the writes that have a put, by its key and value. */
  readonly #places = new Map<string, number[]>();
  #cursor = 0;

  /** `wal` may be in any order, and have entries that a later leader has replaced. */
  constructor(wal: readonly Entry[], applied: { readonly index: number; readonly term: number }) {
    const entries = wal
      .filter(({ index, term }) => index <= applied.index && term <= applied.term)
      .sort((a, b) => a.index - b.index || a.term - b.term)
      .filter(({ index }, at, all) => all[at + 1]?.index !== index);
    const seen = new Set<string>();
    for (const entry of entries) {
      const { index, term, command } = decodeEntry(entry);
      if (command === undefined || !WRITES.has(command.kind)) continue;
      const id = command.writeId && `${command.writeId.sessionId}.${command.writeId.sequence}`;
      // A write that a client has repeated was applied once (S54).
      if (id !== undefined && seen.has(id)) continue;
      if (id !== undefined) seen.add(id);
      this.#add({ index, term, command });
    }
  }

  /** Undefined after the last one. */
  take(): AppliedWrite | undefined {
    return this.#writes[this.#cursor++];
  }

  /** Moves behind the write of a pair. Of several that may have been it, the next one counts. */
  skipThrough(pair: KeyValue): void {
    const places = this.#places.get(idOf(pair)) ?? [];
    const place = places.find((each) => each >= this.#cursor) ?? places.at(-1);
    if (place !== undefined) this.#cursor = place + 1;
  }

  #add(write: AppliedWrite): void {
    const place = this.#writes.push(write) - 1;
    const { command } = write;
    if (command.kind !== 'put' && command.kind !== 'txn') return;
    for (const step of stepsOf(command)) {
      if ('target' in step || step.kind !== 'put') continue;
      const id = idOf(step);
      this.#places.getOrInsert(id, []).push(place);
    }
  }
}

function idOf({ key, value }: Pick<KeyValue, 'key' | 'value'>): string {
  return `${crc32(key)}.${crc32(value)}`;
}
