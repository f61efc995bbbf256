/** Stands in for Raft: the commands in their order, each with what the model has made of it. */
import type { WriteId } from '../../../store/write-id';
import { Model, type Position } from './model';
import type { Command, Result } from './plain';

export interface LogEntry {
  readonly index: number;
  readonly command: Command;
  /** Each write of keys belongs to the latest session, if there is one. */
  readonly writeId: WriteId | undefined;
  readonly result: Result;
  /** The model after it. */
  readonly position: Position;
  /** No member has applied it before this time. */
  readonly wallMs: number;
}

/** The log of one cluster. Members apply it at their own pace, and again after a crash. */
export class Log {
  readonly model: Model;
  /** The index of the state at which the log begins. */
  readonly baseIndex: number;
  readonly #base: Position;
  readonly #entries: LogEntry[] = [];
  #nextWriteId: WriteId | undefined;

  constructor(model = new Model(), baseIndex = 0) {
    this.model = model;
    this.baseIndex = baseIndex;
    this.#base = model.now;
  }

  get lastIndex(): number {
    return this.baseIndex + this.#entries.length;
  }

  append(command: Command, wallMs: number): void {
    const index = this.lastIndex + 1;
    const result = this.model.apply(command, index);
    const writeId = ['put', 'txn'].includes(command.kind) ? this.#nextWriteId : undefined;
    if (writeId !== undefined) this.#nextWriteId = { ...writeId, sequence: writeId.sequence + 1 };
    if (result.kind === 'openSession') {
      this.#nextWriteId = { ...result.session, sequence: 1, firstPending: 1 };
    }
    this.#entries.push({ index, command, writeId, result, position: this.model.now, wallMs });
  }

  entriesAfter(index: number): readonly LogEntry[] {
    return this.#entries.slice(index - this.baseIndex);
  }

  entryAt(index: number): LogEntry | undefined {
    return this.#entries[index - this.baseIndex - 1];
  }

  positionAt(index: number): Position {
    return this.entryAt(index)?.position ?? this.#base;
  }

  /** The last revision that any member can have applied by this time. */
  revisionBy(wallMs: number): number {
    const last = this.#entries.findLast((entry) => entry.wallMs <= wallMs);
    return (last?.position ?? this.#base).revision;
  }
}
