/**
 * Makes V8 collect what classic-level leaves behind. A written batch and a closed iterator keep
 * their native buffers until a full garbage collection finalizes them, and V8 does not know their
 * size. Copying gigabytes allocates too little on the heap to start one, so they would pile up.
 */

/** V8 starts an incremental collection once external memory has grown by 64 MiB. */
const BALLAST_BYTES = 65 * 1024 * 1024;

/** Counts such buffers, and reports them to V8 as external memory. */
export class NativeGarbage {
  #bytes = 0;
  /** Never written, so it takes no memory. A weak reference lasts until a full collection. */
  #ballast: readonly WeakRef<Uint8Array>[] = [];

  add(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < BALLAST_BYTES) return;
    this.#bytes = 0;
    const uncollected = this.#ballast.filter((each) => each.deref() !== undefined);
    this.#ballast = [...uncollected, new WeakRef(Buffer.allocUnsafeSlow(BALLAST_BYTES))];
  }
}
