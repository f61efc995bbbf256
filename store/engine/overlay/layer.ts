/** Changes that the base engine does not have yet. */
import { BytesMap } from '../../../base/encoding/bytes-map';
import type { Change, Changes } from '../change-batch';

/** The last change of each key. Readers get copies, so none retains the writer's buffers (R94). */
export class Layer {
  readonly #changes = new BytesMap<Change>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get keyCount(): number {
    return this.#changes.size;
  }

  get isEmpty(): boolean {
    return this.#changes.size === 0;
  }

  /** Adds the changes of one write. */
  add({ changes, bytes }: Changes): void {
    for (const change of changes) this.#changes.set(change.key, change);
    this.#bytes += bytes;
  }

  find(key: Uint8Array): Change | undefined {
    return this.isEmpty ? undefined : this.#changes.get(key);
  }

  /** In no order. */
  lastChanges(): Iterable<Change> {
    return this.#changes.values();
  }
}
