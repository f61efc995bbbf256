/** The time of findings. */
import type { Clock } from '../ports/clock';

/** Milliseconds since 1970 that have a fraction and do not jump, so they also measure pauses. */
export function steadyTime(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>): () => number {
  const offsetMs = clock.wallMs() - clock.monotonicMs();
  return () => offsetMs + clock.monotonicMs();
}
