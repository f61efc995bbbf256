/** Byte strings: keys are compared bytewise, kept bytes are copied out of pooled buffers (R94). */

const UTF8_DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const UTF8_ENCODER = new TextEncoder();
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string;
};

/** No bytes. Never written to. */
export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

/** Byte order: negative, 0 or positive; a prefix sorts before what it begins. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  if (a === b) return 0;
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Whether both hold the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/** Joins byte strings into a fresh one that the caller owns. */
export function concatBytes(...parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const joined = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    joined.set(part, offset);
    offset += part.length;
  }
  return joined;
}

/** An owned copy, for bytes that outlive the call that delivered them (R94). */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/**
 * The bytes from `start` on, never as a `Buffer`. V8 takes that for another type, and discards
 * the code that it has compiled for one of the two when it meets the other.
 */
export function plainBytes(bytes: Uint8Array, start = 0): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, bytes.length - start);
}

/** A `DataView` on the same memory. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * The smallest key above every key that begins with `prefix`, or undefined if there is none (the
 * prefix is empty or all 0xff), which means "to the end of the key space".
 */
export function prefixRangeEnd(prefix: Uint8Array): Uint8Array | undefined {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix[i] as number;
    if (byte < 0xff) {
      // Not slice(): on a Buffer it returns a view, and the prefix would change.
      const end = copyBytes(prefix.subarray(0, i + 1));
      end[i] = byte + 1;
      return end;
    }
  }
  return undefined;
}

/** The smallest key above `key`: `key` with a zero byte appended. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** UTF-8 bytes of a string. */
export function utf8(text: string): Uint8Array {
  return UTF8_ENCODER.encode(text);
}

/** The string of UTF-8 bytes, with any byte order mark. Other bytes throw a `TypeError`. */
export function fromUtf8(bytes: Uint8Array): string {
  return UTF8_DECODER.decode(bytes);
}

/** A string that is equal for equal bytes and usable as a `Map` key (one char per byte). */
export function bytesId(bytes: Uint8Array): string {
  // Half the cost of making a Buffer first; every write asks for this once or twice.
  return latin1Slice.call(bytes, 0, bytes.length);
}

// It takes any `Uint8Array`, and unlike `set` needs no view for a part of one.
const { copy } = Buffer.prototype as {
  readonly copy: (
    this: Uint8Array,
    target: Uint8Array,
    at: number,
    from: number,
    to: number,
  ) => void;
};
/** Up to this length, a loop is quicker than a call of native code. */
const LOOP_BYTES_MAX = 32;

/** Copies `source` from `from` to `to` into other memory, and returns the offset after it. */
export function copyRange(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): number {
  if (to - from > LOOP_BYTES_MAX) copy.call(source, target, at, from, to);
  else for (let i = from; i < to; i++) target[at + i - from] = source[i] as number;
  return at + to - from;
}

/** Gives short parts of other bytes as arrays of their own, by reusing one for each length. */
export class ScratchViews {
  readonly #bytes = new Uint8Array(512);
  readonly #views: (Uint8Array | undefined)[] = new Array<undefined>(513);

  /** The bytes of `source` from `from` to `to`, until the next call. */
  of(source: Uint8Array, from: number, to: number): Uint8Array {
    if (to - from > this.#bytes.length) return source.subarray(from, to);
    copyRange(source, from, to, this.#bytes, 0);
    return (this.#views[to - from] ??= this.#bytes.subarray(0, to - from));
  }
}
