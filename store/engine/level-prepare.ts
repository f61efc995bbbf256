/** What happens to a directory before LevelDB opens it. */
import { Level } from 'level';
import type { PinnedPath } from '../../base/ports/disk';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { damagedState, storeError } from '../errors';
import { openError } from './level-errors';
import { codeOf, type LevelFiles } from './level-files';
import { recoverLevelFiles } from './level-recovery';
import { splitKeys } from './level-split-keys';

/** A directory, and how to check it. */
export interface PrepareOptions {
  readonly directory: string;
  /** The path that LevelDB gets in place of `directory`. The engine releases it. */
  readonly pinned?: PinnedPath | undefined;
  /**
   * Direct access to the same directory, for recovery and table checks. With it, a flush lets
   * writes resume once LevelDB has started a new log.
   */
  readonly files?: LevelFiles;
  readonly logger?: Logger;
  /** Reads the recovered directory in another process, and returns how LevelDB failed. */
  readonly probe?: ((directory: string) => Promise<string | undefined>) | undefined;
  /** The logs must reach this sequence number. After a failed sync they may not (S66). */
  readonly loggedSequence?: number;
}

/** Recovers and checks the files. Resolves with the keys that `repairSplitKeys` must repair. */
export async function prepareLevelFiles(
  options: PrepareOptions,
): Promise<ReturnType<typeof splitKeys>> {
  const { directory, files, logger = nullLogger, loggedSequence = 0 } = options;
  const path = options.pinned?.path ?? directory;
  if (files) {
    await files.makeDirectory();
    await rejectLocked(directory, path);
    if ((await recoverLevelFiles(files, logger)) < loggedSequence) {
      throw storeError(
        'STORE_STOPPED',
        `The disk of ${directory} has lost writes while it was full. Restart the member, which ` +
          'applies them again from the WAL',
      );
    }
  }
  const split = splitKeys((await files?.tables())?.values() ?? []);
  const signal = await options.probe?.(path);
  if (signal !== undefined) throw damagedState(directory, `reading it ends LevelDB with ${signal}`);
  return split;
}

/**
 * Whether LevelDB must create the database. Only then does `level` call Node's recursive `mkdir`,
 * which never returns below a deleted directory. This rejects for such a one instead.
 */
export async function mustCreate({ files }: PrepareOptions): Promise<boolean> {
  if ((await files?.names())?.includes('CURRENT') === true) return false;
  await files?.makeDirectory();
  return true;
}

/** Recovery must not cut files that are in use. This open takes LevelDB's lock, and then fails. */
async function rejectLocked(directory: string, path: string): Promise<void> {
  try {
    await new Level(path, { createIfMissing: false, errorIfExists: true }).open();
  } catch (error) {
    if (codeOf((error as Error).cause) === 'LEVEL_LOCKED') throw openError(directory, error);
  }
}
