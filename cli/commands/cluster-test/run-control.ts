/** What all forms of `keelson cluster-test` share: the seed, and the signals that end a run. */
import { randomInt } from 'node:crypto';
import { CommandError } from '../../../base/failure';
import { printLines } from '../../output/print';

/** The seed of the flags, or a random one. */
export function seedOf({
  seed = randomInt(2 ** 40).toString(36),
}: {
  readonly seed?: string;
}): string {
  if (/^[\w.-]{1,100}$/.test(seed)) return seed;
  throw new CommandError(
    `Invalid --seed "${seed}": use up to 100 letters, digits, dots and dashes.`,
  );
}

/** The first signal ends the run in order, a second one at once; nothing outlives it either way. */
export function interruption(announcement: string): AbortSignal {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      if (stop.signal.aborted) process.exit(130);
      printLines(`\n${announcement}`);
      stop.abort();
    });
  }
  return stop.signal;
}
