/** Parsed JSON, with the numbers that a double cannot hold. */

/** Any JSON value. int64 beyond 2^53 is kept as `JsonNumber` by `JsonParser` (K32). */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject | JsonNumber;

/** A JSON object. Field order is kept and meaningful for comparing stored bytes (K44). */
export interface JsonObject {
  readonly [name: string]: Json | undefined;
}

/** A number whose text a double cannot represent exactly. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** The nearest double, for arithmetic on an int64 field whose type says `number`. */
  valueOf(): number {
    return Number(this.text);
  }

  /** A marker for `JSON.stringify`, which makes `stringifyJson` write the digits instead. */
  toJSON(): string {
    return bigNumberMark;
  }
}

/** Stands for a big number in the text of `JSON.stringify`. */
export const bigNumberMark = 'keelson:big-number';
