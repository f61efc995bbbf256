/** Translates LevelDB's errors into the store's. */
import { describeWithCauses } from '../../../base/thrown';
import { corrupt, storeError, type StoreError } from '../../errors';

/** LevelDB reports only the system's text, which differs between C libraries. */
const SHORTAGES = {
  space: /\b(ENOSPC|EDQUOT)\b|: (No space left on device|(Dis[ck] q|Q)uota exceeded)/,
  descriptors: /\bE[MN]FILE\b|: (Too many open files|No file descriptors available)/,
} as const;
/** How LevelDB reports a read beyond the end of a table that it has mapped, and that is cut off. */
const READ_PAST_TABLE = /^IO error: .*\.ldb: Invalid argument$/;
const NO_NEW_LOG = 'LEVEL_NO_NEW_LOG';

/** Whether an operation failed for want of disk space or descriptors, or of the one named. */
export function isShortage(error: unknown, of?: keyof typeof SHORTAGES): boolean {
  const text = describeWithCauses(error);
  if (of !== undefined) return SHORTAGES[of].test(text);
  const isUnexplained = error instanceof Error && 'code' in error && error.code === NO_NEW_LOG;
  return isUnexplained || SHORTAGES.space.test(text) || SHORTAGES.descriptors.test(text);
}

/** Why a directory did not open, with the remedy. */
export function openError(directory: string, error: unknown): StoreError {
  const cause = error instanceof Error ? error.cause : undefined;
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'LEVEL_LOCKED') {
    return storeError(
      'STORE_INVALID',
      `The store in ${directory} is locked by another process: stop it, or use a different ` +
        'data directory',
      { cause: error, details: { directory } },
    );
  }
  const reason = cause instanceof Error ? cause.message : String(error);
  // A missing file is corruption. A missing LOCK means that the owner did not create the directory.
  const isFileMissing = /(?<!\/LOCK): No such file or directory$/.test(reason);
  if (code === 'LEVEL_CORRUPTION' || code === 'LEVEL_NOT_FOUND' || isFileMissing) {
    return damaged(directory, reason, error);
  }
  return storeError('STORE_INVALID', `Cannot open the store in ${directory}: ${reason}`, {
    cause: error,
    details: { directory },
  });
}

/** A flush did not begin. LevelDB does not say why. */
export function noNewLog(directory: string): Error {
  const message = `LevelDB cannot create a log in ${directory}: check the free space and the limit on open files`;
  return Object.assign(new Error(message), { code: NO_NEW_LOG });
}

/** Corruption that LevelDB found itself. */
function damaged(directory: string, reason: string, error: unknown): StoreError {
  return corrupt(directory, `LevelDB reports corruption: ${reason}`, error);
}

/** Once a merge has met a block that it cannot read, LevelDB fails every write with that error. */
export function writeError(directory: string, error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const isDamage =
    ('code' in error && error.code === 'LEVEL_CORRUPTION') || READ_PAST_TABLE.test(error.message);
  return isDamage ? damaged(directory, error.message, error) : error;
}

/**
 * Maps corruption that LevelDB detects itself, such as a block that does not decompress, to
 * `STORE_CORRUPT`. A long read may also outlast its member's shutdown: that is `STORE_STOPPED`.
 */
export function readError(directory: string, error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  const code = 'code' in error ? error.code : undefined;
  if (code === 'LEVEL_ITERATOR_NOT_OPEN' || code === 'LEVEL_DATABASE_NOT_OPEN') {
    return storeError('STORE_STOPPED', 'Read failed: the store is closed', { cause: error });
  }
  if (isShortage(error, 'descriptors')) {
    return storeError('STORE_OVERLOADED', `Read failed: ${error.message}`, { cause: error });
  }
  // Errors from getSync have LevelDB's message but no code.
  const isDamage =
    code === undefined
      ? /^(IO error|Corruption): /.test(error.message)
      : code === 'LEVEL_CORRUPTION' || code === 'LEVEL_IO_ERROR';
  return isDamage ? damaged(directory, error.message, error) : error;
}
