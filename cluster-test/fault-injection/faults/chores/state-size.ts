/** How much data a chore of the cluster works on. */
import { drawBetween } from '../../harness/draw-between';
import type { Scene } from '../fault';

/** Tiny thresholds make each byte several times as costly, and need fewer for the same paths. */
const TINY_SHARE = 1 / 4;

/** Draws a size in MiB, from a range that suits the default thresholds. */
export function drawStateMib({ cluster, random }: Scene, range: readonly [number, number]): number {
  return Math.round(drawBetween(range, random) * (cluster.tuning === undefined ? 1 : TINY_SHARE));
}
