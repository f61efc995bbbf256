/** Bounds on the characters, items or entries of a value, and the cost of scanning them. */

/** A size that is known within bounds. */
export interface Size {
  readonly min: number;
  readonly max: number;
}

/** An unbounded size. */
export const unknownSize: Size = { min: 0, max: Infinity };

/** The size of scalars such as numbers and timestamps. */
export const single: Size = { min: 1, max: 1 };

/** cel-go: scanning a string costs a tenth of its length. */
export const textFactor = 0.1;
/** cel-go assumes that each term of a pattern has at least four characters. */
export const patternFactor = 0.25;

/** A size whose bounds are equal. */
export function exactly(size: number): Size {
  return { min: size, max: size };
}

/** Multiplication in which zero times Infinity is zero. */
export function times(a: number, b: number): number {
  return a === 0 || b === 0 ? 0 : a * b;
}

/** The cost of scanning `size` units. */
export function scan(size: number, factor = textFactor): number {
  return Math.ceil(times(size, factor));
}

/** The size of a concatenation. */
export function sumOf(a: Size, b: Size): Size {
  return { min: a.min + b.min, max: a.max + b.max };
}

/** The product of two sizes, as in a nested loop. */
export function productOf(a: Size, b: Size): Size {
  return { min: times(a.min, b.min), max: times(a.max, b.max) };
}

/** The size of a value that may be either of two. */
export function eitherOf(a: Size, b: Size): Size {
  return { min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
}
