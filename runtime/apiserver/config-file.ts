/** Reads the configuration files of an API server. */
import { readFileSync } from 'node:fs';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import type { ServiceContext } from '../service';

const READ_AGAIN_MS = 5_000;

/** Decodes and parses a file. Any failure is a `CommandError` that names it. */
export function loadConfigFile<T>(what: string, file: string, parse: (text: string) => T): T {
  try {
    return parse(decodeTextFile(readFileSync(file)));
  } catch (error) {
    throw new CommandError(`Cannot load the ${what} ${file}: ${(error as Error).message}`);
  }
}

/**
 * Passes the text of a file to `use`, now and whenever it changes, until `signal` aborts. Only the
 * first failure throws. A later one is logged, and `use` must then have changed nothing.
 */
export function followConfigFile(
  what: string,
  file: string,
  use: (text: string) => void,
  context: Pick<ServiceContext, 'clock' | 'logger'> & { readonly signal: AbortSignal | undefined },
): void {
  const { clock, logger, signal } = context;
  let known: string | undefined;
  const useNew = (text: string): boolean => {
    if (text === known) return false;
    known = text;
    use(text);
    return true;
  };
  loadConfigFile(what, file, useNew);
  const readAgain = (): void => {
    try {
      if (useNew(decodeTextFile(readFileSync(file)))) logger.info(`reloaded the ${what}`, { file });
    } catch (error) {
      const cause = (error as Error).message;
      logger.error(`failed to reload the ${what}; keeping the previous one`, { file, cause });
    }
    cancel = clock.after(READ_AGAIN_MS, readAgain);
  };
  let cancel = clock.after(READ_AGAIN_MS, readAgain);
  signal?.addEventListener('abort', () => cancel(), { once: true });
}
