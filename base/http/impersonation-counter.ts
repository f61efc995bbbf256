/**
 * Counts the `impersonate-*` fields that a client sends with each request. Node.js silently drops
 * a field with a control character. The request would then run with the caller's own rights (K69),
 * so the server compares the counts.
 *
 * Only names matter, so no string is decoded. Nor is eviction followed: HPACK indexes its dynamic
 * table from the newest entry, and nghttp2 rejects a reference to an evicted one (RFC 7541 2.3.3).
 */
import { FRAME_HEAD_BYTES, HEADERS_FRAME, PREFACE_BYTES } from './frames';

const PREFIX = Buffer.from('impersonate-');
/** The first 64 bits of the Huffman code of `PREFIX`. The 65th and last is a 0. */
const HUFFMAN_PREFIX = Buffer.from('353596c41ea1a4ab', 'hex');
const CONTINUATION_FRAME = 9;
const END_HEADERS = 0x04;
const PADDED = 0x08;
const PRIORITY = 0x20;
const STATIC_ENTRIES = 61;
/** The dynamic table has 4,096 bytes, and an entry takes at least 32. */
const DYNAMIC_ENTRIES_MAX = 128;
/** Limits on a header block and on pending requests. nghttp2 ends the connection long before. */
const BLOCK_BYTES_MAX = 1024 * 1024;
const PENDING_MAX = 65_536;
const NO_BYTES = Buffer.alloc(0);

/** Follows the frames of one client. */
export class ImpersonationCounter {
  /** For each entry of the dynamic table, newest first: whether its name has the prefix. */
  readonly #table: boolean[] = [];
  /** By stream id, for the requests that have such fields. */
  readonly #counts = new Map<number, number>();
  #lastStreamId = 0;
  /** An incomplete frame, and the fragments of an incomplete header block. */
  #held: Buffer = NO_BYTES;
  #block: Buffer = NO_BYTES;
  /** Bytes still to come before the next frame starts. */
  #skip = PREFACE_BYTES;
  #isLost = false;

  /** Reads the client's next bytes, before Node.js does. */
  see(chunk: Buffer): void {
    if (this.#isLost) return;
    const bytes = this.#held.length === 0 ? chunk : Buffer.concat([this.#held, chunk]);
    let at = this.#skip;
    while (at + FRAME_HEAD_BYTES <= bytes.length) {
      const end = at + FRAME_HEAD_BYTES + bytes.readUIntBE(at, 3);
      if (bytes[at + 3] === HEADERS_FRAME || bytes[at + 3] === CONTINUATION_FRAME) {
        if (end > bytes.length) break;
        this.#seeFrame(bytes, at, end);
      }
      at = end;
    }
    this.#skip = Math.max(0, at - bytes.length);
    this.#held = at < bytes.length ? bytes.subarray(at) : NO_BYTES;
    const heldBytes = this.#held.length + this.#block.length;
    this.#isLost = heldBytes > BLOCK_BYTES_MAX || this.#counts.size > PENDING_MAX;
  }

  /** Whether `headers` lacks a field of the stream. Repeated fields are joined by line feeds. */
  hasDropped(streamId: number, headers: Readonly<Record<string, string | undefined>>): boolean {
    let missing = this.#counts.get(streamId) ?? 0;
    // Earlier streams that are still here were refused.
    for (const id of this.#counts.keys()) {
      if (id > streamId) break;
      this.#counts.delete(id);
    }
    if (missing === 0) return this.#isLost;
    for (const [name, value = ''] of Object.entries(headers)) {
      if (name.startsWith('impersonate-')) missing -= value.split('\n').length;
    }
    return missing > 0;
  }

  #seeFrame(bytes: Buffer, at: number, end: number): void {
    const flags = bytes.readUInt8(at + 4);
    const optional = bytes[at + 3] === HEADERS_FRAME ? flags : 0;
    let start = at + FRAME_HEAD_BYTES;
    const padding = optional & PADDED ? (bytes[start++] ?? 0) : 0;
    if (optional & PRIORITY) start += 5;
    const fragment = bytes.subarray(start, Math.max(start, end - padding));
    this.#block = this.#block.length === 0 ? fragment : Buffer.concat([this.#block, fragment]);
    if ((flags & END_HEADERS) === 0) return;
    const count = this.#countIn(this.#block);
    this.#block = NO_BYTES;
    const streamId = bytes.readUInt32BE(at + 5) & 0x7fff_ffff;
    // Trailers change the table too, but begin no request.
    if (streamId <= this.#lastStreamId) return;
    this.#lastStreamId = streamId;
    if (count > 0) this.#counts.set(streamId, count);
  }

  /** Counts the prefixed fields of a header block. A malformed block ends the connection anyway. */
  #countIn(block: Buffer): number {
    let at = 0;
    let count = 0;
    const integer = (mask: number): number => {
      let value = (block[at++] ?? 0) & mask;
      for (let scale = 1, isLast = value < mask; !isLast; scale *= 128) {
        const byte = block[at++] ?? 0;
        value += (byte & 0x7f) * scale;
        isLast = byte < 0x80;
      }
      return value;
    };
    const skipString = (): void => {
      const length = integer(0x7f);
      at += length;
    };
    const readName = (): boolean => {
      const isHuffman = (block[at] ?? 0) >= 0x80;
      const length = integer(0x7f);
      return hasPrefix(block.subarray(at, (at += length)), isHuffman);
    };
    while (at < block.length) {
      // The first bits give the representation (RFC 7541 6).
      const first = block.readUInt8(at);
      const isIndexed = first >= 0x80;
      const isAdded = first >> 6 === 1;
      if (first >> 5 === 1) {
        // A change of the table's size.
        integer(0x1f);
        continue;
      }
      const index = integer(isIndexed ? 0x7f : isAdded ? 0x3f : 0x0f);
      const isDynamic = index > STATIC_ENTRIES;
      const isMatch = isDynamic
        ? this.#table[index - STATIC_ENTRIES - 1] === true
        : index === 0 && readName();
      if (isMatch) count += 1;
      if (!isIndexed) skipString();
      if (isAdded && this.#table.unshift(isMatch) > DYNAMIC_ENTRIES_MAX) this.#table.pop();
    }
    return count;
  }
}

function hasPrefix(name: Buffer, isHuffman: boolean): boolean {
  const prefix = isHuffman ? HUFFMAN_PREFIX : PREFIX;
  if (!prefix.equals(name.subarray(0, prefix.length))) return false;
  return !isHuffman || (name[prefix.length] ?? 0xff) < 0x80;
}
