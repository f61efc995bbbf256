/** Draws sizes and times whose order of magnitude is as uncertain as their value. */
import type { Random } from '../../../base/ports/random';

/** Draws log-uniformly: between 100 ms and 10 s, half of the draws are below 1 s. */
export function drawBetween([least, most]: readonly [number, number], random: Random): number {
  return Math.round(least * (most / least) ** random.unit());
}
