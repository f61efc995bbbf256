/** Deletes the temporary files of writers that were killed, since they may hold private keys. */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { systemCode } from '../../base/node/errors';

const TEMPORARY = /\.keelson-(?<pid>\d+)\.tmp$/;
/** Matches the `NAME.tmp` and `NAME.PID.tmp` of 0.3.0 and before. Only key names count as ours. */
const OLD_TEMPORARY = /^(?<key>.+)\.key(\.next)?(\.\d{1,7})?\.tmp$/;
const OLD_KEYS =
  /^(api-ca|(store|front-proxy)-(ca|client)|apiserver|admin|service-account|member-.+)$/;
const WRITE_MS_MAX = 60_000;

/** The name under which this process writes `path`. Two writes of one path must not overlap. */
export function temporaryOf(path: string): string {
  return `${path}.keelson-${process.pid}.tmp`;
}

/** Cleans a `pki/` directory, or with `name` any directory after the writers of that file. */
export function removeAbandonedFiles(directory: string, name?: string): void {
  for (const entry of readdirSync(directory)) {
    if (name !== undefined && !entry.startsWith(`${name}.keelson-`)) continue;
    const path = join(directory, entry);
    try {
      if (isAbandoned(path)) rmSync(path);
    } catch (error) {
      // Another process was faster, or the directory is read-only. Neither must fail a start.
      if (systemCode(error) === undefined) throw error;
    }
  }
}

function isAbandoned(path: string): boolean {
  const pid = TEMPORARY.exec(path)?.groups?.['pid'];
  if (pid !== undefined) return !isOtherProcess(Number(pid));
  const key = OLD_TEMPORARY.exec(basename(path))?.groups?.['key'] ?? '';
  return OLD_KEYS.test(key) && Date.now() - statSync(path).mtimeMs > WRITE_MS_MAX;
}

/** In a container, a killed writer often had the pid that this process has now. */
function isOtherProcess(pid: number): boolean {
  try {
    return pid !== process.pid && process.kill(pid, 0);
  } catch (error) {
    return systemCode(error) === 'EPERM';
  }
}
