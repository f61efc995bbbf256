/** Reads the configuration files of an API server. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Warn } from '../../apiserver/machinery/config-field';
import { decodeTextFile } from '../../base/encoding/text-file';
import { CommandError } from '../../base/failure';
import { readSideFile } from '../../base/node/disk/side-files';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';

const READ_AGAIN_MS = 5_000;

/** A file is followed until `signal` aborts. */
export interface FollowContext {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal | undefined;
}

/** How the files are found that a configuration file names. */
export interface NamedFiles {
  /** By default {@link besideFile}. The paths of a kind configuration are those of a container. */
  readonly locateNamed?: (file: string, path: string) => string;
}

/** A path that `file` names. A relative one starts at its folder. */
export function besideFile(file: string, path: string): string {
  return resolve(dirname(file), path);
}

/** Adds the file's name to each warning about it. */
export function warningsOf(what: string, file: string, warn: Warn | undefined): Warn {
  return (problem) => warn?.(`in the ${what} ${file}: ${problem}`);
}

/** Decodes and parses a file. Any failure is a `CommandError` that names it. */
export function loadConfigFile<T>(
  what: string,
  file: string,
  parse: (text: string, warn: Warn) => T,
  warn?: Warn,
): T {
  try {
    // eslint-disable-next-line keelson/no-blocking-file-call -- the rule covers this function too
    return parse(decodeTextFile(readFileSync(file)), warningsOf(what, file, warn));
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
  use: (text: string, warn: Warn) => void,
  context: FollowContext,
): void {
  const { logger, signal } = context;
  let known: string | undefined;
  const useNew = (text: string): boolean => {
    if (text === known) return false;
    known = text;
    use(
      text,
      warningsOf(what, file, (message) => logger.warn(message)),
    );
    return true;
  };
  // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
  loadConfigFile(what, file, useNew);
  repeatRead(READ_AGAIN_MS, context, async () => {
    try {
      const text = decodeTextFile(await readSideFile(file));
      if (signal?.aborted !== true && useNew(text)) logger.info(`reloaded the ${what}`, { file });
    } catch (error) {
      const cause = (error as Error).message;
      logger.error(`failed to reload the ${what}; keeping the previous one`, { file, cause });
    }
  });
}

/** Runs `read`, which never rejects, `pauseMs` after now and after the end of each run. */
export function repeatRead(
  pauseMs: number,
  { clock, signal }: FollowContext,
  read: () => Promise<void>,
): void {
  const run = (): void =>
    void read().then(() => {
      if (signal?.aborted !== true) cancel = clock.after(pauseMs, run);
    });
  let cancel = clock.after(pauseMs, run);
  signal?.addEventListener('abort', () => cancel(), { once: true });
}
