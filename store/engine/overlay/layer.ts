/** Changes that the base engine does not have yet, readable as of any write among them. */
import { compareBytes } from '../../../base/encoding/bytes';
import { BytesMap } from '../../../base/encoding/bytes-map';
import type { Change, Changes } from '../change-batch';
import type { EngineRange } from '../engine';

/** A change in a layer. Readers get copies, so none retains the writer's buffers (R94). */
interface Version extends Change {
  /** The number of the write that made it. */
  readonly sequence: number;
  older: Version | undefined;
}

/** The changes of consecutive writes. Nothing is removed from it, so snapshots can share it. */
export class Layer {
  readonly #versions = new BytesMap<Version>();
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
      const version: Version = { key, value, sequence, older: undefined };
      version.older = this.#versions.set(key, version);
    }
    this.#bytes += bytes;
  }

  /** The last change of a key up to write `sequence`. */
  find(key: Uint8Array, sequence: number): Change | undefined {
    return changeAt(this.#versions.get(key), sequence);
  }

  /** The last change of every key in a range up to write `sequence`, in no order. */
  findAll({ start, end }: EngineRange, sequence: number): Change[] {
    const found: Change[] = [];
    for (const version of this.#versions.values()) {
      if (compareBytes(version.key, start) < 0) continue;
      if (end !== undefined && compareBytes(version.key, end) >= 0) continue;
      const change = changeAt(version, sequence);
      if (change !== undefined) found.push(change);
    }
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
