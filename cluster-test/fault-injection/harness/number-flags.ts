/** Parsers for the flags of the test scripts. They cannot use `cli`, which imports this folder. */
import { InvalidArgumentError } from 'commander';

/** Parses an integer of at least `min`. */
export function integerFrom(min: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text) && Number(text) >= min) return Number(text);
    throw new InvalidArgumentError(`Must be an integer of at least ${min}.`);
  };
}

/** Parses a number above zero, such as `0.5`. */
export function positiveNumber(text: string): number {
  if (Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('Must be a number above 0.');
}
