/** Changes that the base engine does not have yet, readable as of any write among them. */
import { bytesId } from '../../../base/encoding/bytes';
import type { Change, Changes } from '../change-batch';
import type { EngineRange } from '../engine';

/** A change in a layer. Readers get copies, so none retains the writer's buffers (R94). */
export interface Version extends Change {
  /** The key's `bytesId`. Ids sort as their keys do. */
  readonly id: string;
  /** The number of the write that made it. */
  readonly sequence: number;
  readonly older: Version | undefined;
}

/** The changes of consecutive writes. Nothing is removed from it, so snapshots can share it. */
export class Layer {
  readonly #versions = new Map<string, Version>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get keyCount(): number {
    return this.#versions.size;
  }

  get isEmpty(): boolean {
    return this.#versions.size === 0;
  }

  /** Adds the changes of one write. `sequence` rises from call to call. */
  add({ changes, bytes }: Changes, sequence: number): void {
    for (const { key, value } of changes) {
      const id = bytesId(key);
      this.#versions.set(id, { id, key, value, sequence, older: this.#versions.get(id) });
    }
    this.#bytes += bytes;
  }

  /** The last change of a key up to write `sequence`. */
  find(id: string, sequence: number): Change | undefined {
    return changeAt(this.#versions.get(id), sequence);
  }

  /** The last change of every key in a range up to write `sequence`, in no order. */
  findAll(range: EngineRange, sequence: number): Version[] {
    const start = bytesId(range.start);
    const end = range.end && bytesId(range.end);
    const found: Version[] = [];
    this.#versions.forEach((version, id) => {
      if (id < start || (end !== undefined && id >= end)) return;
      const change = changeAt(version, sequence);
      if (change !== undefined) found.push(change);
    });
    return found;
  }

  /** The last change of each key. */
  lastChanges(): Iterable<Change> {
    return this.#versions.values();
  }
}

function changeAt(newest: Version | undefined, sequence: number): Version | undefined {
  let version = newest;
  while (version !== undefined && version.sequence > sequence) version = version.older;
  return version;
}
