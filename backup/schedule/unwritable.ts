/** Finds out early that backups cannot be written, and says what to do about it. */
import { access, constants } from 'node:fs/promises';
import { dirname } from 'node:path';
import { quoteForShell } from '../../base/encoding/shell';
import { describeFailure } from '../../base/failure';
import { systemCode } from '../../base/node/errors';

/** The error that keeps this process from writing or creating `directory`. Changes nothing. */
export async function whyUnwritable(directory: string): Promise<unknown> {
  try {
    // With the dot, a file in the way fails too.
    await access(`${directory}/.`, constants.W_OK | constants.X_OK);
    return undefined;
  } catch (error) {
    const isMissing = systemCode(error) === 'ENOENT' && dirname(directory) !== directory;
    return isMissing ? whyUnwritable(dirname(directory)) : error;
  }
}

/** Describes the failure of a backup to `directory`, with its remedy if that is known. */
export function describeBackupFailure(error: unknown, directory: string): string {
  const cause = describeFailure(error);
  const create = `sudo install -d -m 700 -o ${process.getuid?.() ?? 'USER'} ${quoteForShell(directory)}`;
  switch (systemCode(error)) {
    case 'EACCES':
    case 'EPERM':
      return (
        `${cause}. Give the directory to this user: ${create}. Under systemd, choose one outside ` +
        'the home directories'
      );
    case 'EROFS':
      return (
        `${cause}. Mount it writable, or choose another --backup-dir. If a systemd unit protects ` +
        `it, create it (${create}), and add ReadWritePaths=${directory} with systemctl edit`
      );
    case 'ENOTDIR':
      return `${cause}. Move the file that is in the way, or choose another --backup-dir`;
    default:
      return cause;
  }
}
