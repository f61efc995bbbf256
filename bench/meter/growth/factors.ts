/** Turns a job's readings into its factors and its verdict. */
import { GROWTH } from './scene';
import type { Reading } from './trial';

/** How a job has grown. */
export interface Factors {
  readonly cpu: number;
  readonly memory: number;
  /** A factor is over twice what the job needs. Memory may always grow with the scene. */
  readonly isGap: boolean;
}

/** A smaller growth is lost among the garbage of a heap. */
const MEMORY_NOISE_BYTES = 24 * 1024 * 1024;

/** From the readings at size 1, at the usual size and at the large one. */
export function factorsOf(needs: number, least: Reading, usual: Reading, large: Reading): Factors {
  // The first reading is of cold code, and so too high. With half, a linear job stays below 20.
  const fixedSeconds = needs === 1 ? 0 : Math.min(least.cpuSeconds, usual.cpuSeconds / 2);
  const cpu = (large.cpuSeconds - fixedSeconds) / (usual.cpuSeconds - fixedSeconds);
  const grownBytes = ({ peakBytes }: Reading): number =>
    Math.max(peakBytes - least.peakBytes, MEMORY_NOISE_BYTES);
  const memory = grownBytes(large) / grownBytes(usual);
  return { cpu, memory, isGap: cpu > 2 * needs || memory > 2 * GROWTH };
}
