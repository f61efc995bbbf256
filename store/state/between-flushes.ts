/** Starts a background flush without keeping applies waiting for an earlier one. */
import type { Serial } from '../../base/async/serial';
import type { Flusher } from './flusher';

/** Under a load that flushes without a pause, the job must still run. */
const TRIES_MAX = 4;

/** The parts of a state that it needs. */
export interface FlushingState {
  /** Serializes work with the state's applies. */
  readonly serial: Serial;
  readonly flusher: Flusher;
  readonly isClosed: () => boolean;
}

/** Runs `job` in the state's queue while no flush is running, unless the state closes first. */
export async function betweenFlushes(
  { serial, flusher, isClosed }: FlushingState,
  job: () => Promise<void>,
): Promise<void> {
  for (let tries = 1; ; tries++) {
    const { begunCount } = flusher;
    await flusher.idle();
    if (isClosed()) return;
    const hasRun = await serial.run(async () => {
      if (flusher.begunCount !== begunCount && tries < TRIES_MAX) return false;
      await job();
      return true;
    });
    if (hasRun) return;
  }
}
