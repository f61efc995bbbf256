/** Learns how long an operator that batches may be idle in a step before it writes again. */
import type { Recording } from './recording';
import type { Timing } from './scenario';

/** The factor on a measured pause: timers have jitter, and load shortens the measured idle time. */
const MARGIN = 2;

/** The idle time after which the operator has nothing more to do in this step. */
export function quietMsOf(
  step: number,
  runs: readonly Pick<Recording, 'pausesMs'>[],
  { quietMs, patienceMs }: Timing,
): number {
  const pauseMs = Math.max(0, ...runs.map(({ pausesMs }) => pausesMs.get(step) ?? 0));
  return Math.max(quietMs, Math.min(MARGIN * pauseMs, patienceMs));
}
