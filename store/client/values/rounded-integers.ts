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
  /** The stored digits of each number. */
  readonly #sources = new Map<number, string>();

  get isEmpty(): boolean {
    return this.#sources.size === 0;
  }

  /** Notes those of a value that was read. */
  add(json: Uint8Array): void {
    visitLargeIntegers(json, (value, source) => {
      if (String(value) !== source) this.#sources.set(value, source);
    });
  }

  /** Throws if a value to be written has one of them. */
  check(json: Uint8Array): void {
    visitLargeIntegers(json, (value) => {
      const source = this.#sources.get(value);
      if (source === undefined) return;
      throw new Error(
        `the stored integer ${source} was read as ${value}, and would be written so. ` +
          'Pass a codec that keeps large integers',
      );
    });
  }
}

function visitLargeIntegers(
  json: Uint8Array,
  visit: (value: number, source: string) => void,
): void {
  const text = asBuffer(json).toString();
  if (!MANY_DIGITS.test(text)) return;
  JSON.parse(text, (_, value: unknown, { source = '' }: { source?: string } = {}) => {
    const isLarge = typeof value === 'number' && !Number.isSafeInteger(value);
    if (isLarge && INTEGER.test(source)) visit(value, source);
    return value;
  });
}
