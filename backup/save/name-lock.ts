/** Lets the processes of a machine take turns at a file's name. No file system call can do that. */
import { stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { hexDigest } from '../../base/digest';
import { RealClock } from '../../base/node';
import { lockName } from '../../base/node/disk/directory-lock';
import { delay } from '../../base/ports/clock';
import type { DirectoryLock } from '../../base/ports/disk';

const RETRY_MS = 20;

/** Waits for the lock, which leaves no file, and ends with the process. */
export async function lockFileName(path: string, signal?: AbortSignal): Promise<DirectoryLock> {
  const { dev, ino } = await stat(dirname(path), { bigint: true });
  const name = `keelson-${hexDigest('sha256', `${dev} ${ino} ${basename(path)}`).slice(0, 24)}`;
  for (;;) {
    signal?.throwIfAborted();
    const lock = await lockName(name);
    if (lock !== undefined) return lock;
    await delay(new RealClock(), RETRY_MS);
  }
}
