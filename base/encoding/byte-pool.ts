/**
 * Cuts small byte strings from shared slabs, since an `ArrayBuffer` is costly to allocate and to
 * collect. One survivor keeps its whole slab, so a pool serves bytes of one lifetime. In Node's
 * single pool, each entry of the log would keep the frames that were sent around it (R94).
 */
const SLAB_BYTES = 16 * 1024;
/** For the log's entries and their frames. Kubernetes' usual objects fit these slabs too. */
export const LOG_SLAB_BYTES = 64 * 1024;

/** Returns `size` bytes, which the caller must fill. */
export type Allocate = (size: number) => Uint8Array;

/** A pool that never hands out the same memory twice. */
export function bytePool(slabBytes = SLAB_BYTES): Allocate {
  let slab = new ArrayBuffer(0);
  let used = 0;
  return (size) => {
    if (size > slabBytes / 4) return new Uint8Array(size);
    if (used + size >= slab.byteLength) {
      slab = new ArrayBuffer(slabBytes);
      used = 0;
    }
    used += size;
    return new Uint8Array(slab, used - size, size);
  };
}
