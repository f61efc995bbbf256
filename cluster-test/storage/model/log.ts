/** Stands in for Raft: the commands in their order, each with what the model has made of it. */
import { Model, type Position } from './model';
import type { Command, Result } from './plain';

export interface LogEntry {
  readonly index: number;
  readonly command: Command;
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

  constructor(model = new Model(), baseIndex = 0) {
    this.model = model;
    this.baseIndex = baseIndex;
    this.#base = model.now;
  }

  get lastIndex(): number {
    return this.baseIndex + this.#entries.length;
  }

  append(command: Command, wallMs: number): void {
    const result = this.model.apply(command);
    const position = this.model.now;
    this.#entries.push({ index: this.lastIndex + 1, command, result, position, wallMs });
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
