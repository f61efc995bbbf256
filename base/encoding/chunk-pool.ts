/**
 * Reuses the memory of large responses. It lives long enough to reach V8's old generation, where a
 * few responses of 10 MB cause a full collection, and new memory costs a page fault every 4 KiB.
 */

/** The size of every pooled chunk. */
export const CHUNK_BYTES = 64 * 1024;
/** Use keeps the pool alive, so it must not stay as large as a burst has made it. */
export const FREE_CHUNKS_MAX = 256;

const taken = new WeakSet<Uint8Array>();
/** A full collection empties a pool that is not in use. */
let free = new WeakRef<Uint8Array[]>([]);

/**
 * Returns an uninitialized chunk. An `Http2Stream` reuses it once it is sent, so it may be
 * written only once. A chunk that is not written, or only as a view, is left to the collector.
 */
export function takeChunk(): Uint8Array {
  const chunk = free.deref()?.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES);
  taken.add(chunk);
  return chunk;
}

/** Takes back a chunk that has been sent. Ignores one that is not from {@link takeChunk}. */
export function reuseChunk(chunk: Uint8Array): void {
  if (chunk.length !== CHUNK_BYTES || !taken.delete(chunk)) return;
  const chunks = free.deref();
  if (chunks === undefined) free = new WeakRef([chunk]);
  else if (chunks.length < FREE_CHUNKS_MAX) chunks.push(chunk);
}
