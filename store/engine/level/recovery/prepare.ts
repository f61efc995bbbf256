/** What happens to a directory before LevelDB opens it. */
import { Level } from 'level';
import type { Clock } from '../../../../base/ports/clock';
import type { HeldPath } from '../../../../base/ports/disk';
import { nullLogger, type Logger } from '../../../../base/ports/logger';
import { corrupt, isCorruption, storeError } from '../../../errors';
import { openError } from '../errors';
import { codeOf, type LevelFiles } from '../level-files';
import type { LevelTable } from '../formats/manifest';
import { UnverifiedLinks } from '../verification/unverified-links';
import { logVerification } from '../verification/log-progress';
import { recoverLevelFiles } from './recover-files';
import { splitKeys } from './split-keys';
import { UnverifiedTables } from '../verification/unverified-tables';

/** A directory, and how to check it. */
export interface PrepareOptions {
  readonly directory: string;
  /** The path that LevelDB gets in place of `directory`. The engine releases it. */
  readonly heldPath?: HeldPath | undefined;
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
  /**
   * With it and `files`, a flush that overlaps writes finishes when the old log is deleted.
   * Otherwise it waits for LevelDB's callback, which comes only after any running merge.
   */
  readonly clock?: Clock;
  /** With more than this and a `clock`, tables are verified after the open (S72). */
  readonly verifiedFirstBytesMax?: number | undefined;
  /** This process has just verified every table, as it received them (S74). */
  readonly isVerified?: boolean;
  /** With it and a `clock`, a damaged table below level 0 fails only the reads that use it. */
  readonly isOnlyCopy?: boolean;
}

/** What is left to do once LevelDB is open. */
export interface Prepared {
  /** The keys that `repairSplitKeys` must repair. */
  readonly split: ReturnType<typeof splitKeys>;
  readonly unverified?: UnverifiedTables | undefined;
}

/** Recovers and checks the files. */
export async function prepareLevelFiles(options: PrepareOptions): Promise<Prepared> {
  const { directory, files, logger = nullLogger, loggedSequence = 0 } = options;
  const path = options.heldPath?.path ?? directory;
  let prepared: Prepared = { split: [] };
  if (files) {
    await files.makeDirectory();
    await rejectLocked(directory, path);
    const { tables, loggedSequence: found } = await recoverLevelFiles(files, logger);
    if (found < loggedSequence) {
      throw storeError(
        'STORE_STOPPED',
        `The disk of ${directory} has lost writes while it was full. Restart the member, which ` +
          'applies them again from the WAL',
      );
    }
    const unverified = options.isVerified
      ? undefined
      : await verifyTables(options, files, new UnverifiedLinks(files, path), tables);
    prepared = { split: splitKeys(tables.values()), unverified };
  }
  const signal = await options.probe?.(path);
  if (signal !== undefined) throw corrupt(directory, `reading it ends LevelDB with ${signal}`);
  return prepared;
}

/**
 * Verifies all tables, or only those of level 0, which every read uses. Returns the others. With
 * `isOnlyCopy` it also returns them if one of them is damaged.
 */
async function verifyTables(
  { clock, logger = nullLogger, verifiedFirstBytesMax = Infinity, isOnlyCopy }: PrepareOptions,
  files: LevelFiles,
  links: UnverifiedLinks,
  live: ReadonlyMap<number, LevelTable>,
): Promise<UnverifiedTables | undefined> {
  const mayDefer = await links.checkLeftovers(live);
  const all = [...live.values()];
  const tables = all.filter(({ level }) => level > 0);
  const isLarge = tables.reduce((sum, { size }) => sum + size, 0) > verifiedFirstBytesMax;
  const isDeferred = mayDefer && isLarge && clock !== undefined && (await links.link(tables));
  const newest = all.filter(({ level }) => level === 0);
  const first = isDeferred ? newest : [...newest, ...tables];
  const onChecked = logVerification(first, { clock, logger });
  for (const table of first) {
    try {
      await files.checkTable(table, () => Promise.resolve());
    } catch (error) {
      const mayServe = isOnlyCopy === true && table.level > 0 && clock !== undefined;
      if (!isCorruption(error) || !mayServe || !(await links.link(tables))) throw error;
      // A merge of that table can abort the process before anything else is logged.
      logger.error('opening a damaged state, which may end the process', { cause: error.message });
      return new UnverifiedTables({ tables, links, clock, logger, damage: error });
    }
    onChecked(table);
  }
  if (isDeferred) return new UnverifiedTables({ tables, links, clock, logger });
  await links.remove();
  return undefined;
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
