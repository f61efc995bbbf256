/** The way of background work into the queue that serializes a state's applies. */
import type { Serial } from '../../base/async/serial';
import { isCorruption } from '../errors';

/** Runs a job between two applies. */
export type ChoreQueue = Pick<Serial, 'run'>;

/**
 * A job that meets corruption fails alone, so it must leave the state as it was. If it failed the
 * queue, no later entry could be applied, not even the alarm that reports the corruption (S7).
 */
export function choreQueue(serial: Serial): ChoreQueue {
  return {
    run: async <T>(job: () => T | Promise<T>): Promise<T> => {
      const outcome = await serial.run(async () => {
        try {
          return { value: await job() };
        } catch (error) {
          if (!isCorruption(error)) throw error;
          return { damage: error };
        }
      });
      if (outcome.damage !== undefined) throw outcome.damage;
      return outcome.value;
    },
  };
}
