/**
 * Deletes the temporary files of writers that were killed, since they may hold private keys. They
 * are named `NAME.PID.tmp`, or `NAME.tmp` by releases up to 0.3.0.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { systemCode } from '../../base/node';

const TEMPORARY = /^(?<target>.+?)(?:\.(?<pid>\d+))?\.tmp$/;

/** The name under which this process writes `path`. It must rename the file without suspending. */
export function temporaryOf(path: string): string {
  return `${path}.${process.pid}.tmp`;
}

/** Cleans a directory that only keelson writes, or with `name` only after writers of that file. */
export function removeAbandonedFiles(directory: string, name?: string): void {
  for (const entry of readdirSync(directory)) {
    const { target, pid } = TEMPORARY.exec(entry)?.groups ?? {};
    const isOurs = name === undefined ? target !== undefined : target === name && pid !== undefined;
    if (!isOurs || (pid !== undefined && isOtherProcess(Number(pid)))) continue;
    try {
      rmSync(join(directory, entry));
    } catch (error) {
      // Another process was faster, or the directory is read-only. Neither must fail a start.
      if (systemCode(error) === undefined) throw error;
    }
  }
}

/** In a container, a killed writer often had the pid that this process has now. */
function isOtherProcess(pid: number): boolean {
  try {
    return pid !== process.pid && process.kill(pid, 0);
  } catch (error) {
    return systemCode(error) === 'EPERM';
  }
}
