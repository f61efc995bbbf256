/** Translates LevelDB's errors into the store's. */
import { damagedState, storeError, type StoreError } from '../errors';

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
  return new Error(
    `LevelDB cannot create a log in ${directory}: check the free space and the limit on open files`,
  );
}

/** Corruption that LevelDB found itself. */
function damaged(directory: string, reason: string, error: unknown): StoreError {
  return damagedState(directory, `LevelDB reports corruption: ${reason}`, error);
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
  // Errors from getSync have LevelDB's message but no code.
  const isDamage =
    code === undefined
      ? /^(IO error|Corruption): /.test(error.message)
      : code === 'LEVEL_CORRUPTION' || code === 'LEVEL_IO_ERROR';
  return isDamage ? damaged(directory, error.message, error) : error;
}
