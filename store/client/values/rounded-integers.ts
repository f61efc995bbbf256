/**
 * Another language may store integers above 2^53 in JSON, such as IDs or nanoseconds. A read rounds
 * them, so writing that value back would change a field that the program has not touched.
 */
import { asBuffer } from '../buffers';

/** Every integer that a number cannot hold has this many digits. */
const MANY_DIGITS = /\d{16}/;
const INTEGER = /^-?\d+$/;

/** The integers that the reads of one update or transaction have rounded. */
export class RoundedIntegers {
  /** By the text of the rounded number, since a schema may turn that into a string. */
  readonly #stored = new Map<string, { readonly path: string; readonly source: string }>();

  get isEmpty(): boolean {
    return this.#stored.size === 0;
  }

  /** Notes those of a value that was read from `path`. */
  add(path: string, json: Uint8Array): void {
    const text = asBuffer(json).toString();
    if (!MANY_DIGITS.test(text)) return;
    JSON.parse(text, (_, value: unknown, { source = '' }: { source?: string } = {}) => {
      if (isRounded(value, source)) this.#stored.set(String(value), { path, source });
      return value;
    });
  }

  /** Throws if a value to be written has one of them. */
  check(json: Uint8Array): void {
    JSON.parse(asBuffer(json).toString(), (_, value: unknown) => {
      if (typeof value !== 'number' && typeof value !== 'string') return value;
      const stored = this.#stored.get(String(value));
      if (stored === undefined) return value;
      throw new Error(
        `the stored integer ${stored.source} was read as ${value}, and would be written so. ` +
          `Give the view that reads "${stored.path}" a codec that keeps large integers`,
      );
    });
  }
}

function isRounded(value: unknown, source: string): boolean {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return false;
  // Unlike `String`, this writes no exponent from 1e21 on.
  return INTEGER.test(source) && value.toLocaleString('en', { useGrouping: false }) !== source;
}
