/** The real {@link Machine}, and a {@link TextFile} on its disk. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { syncDirectorySync } from '../files/durable';
import type { Machine, Moment, TextFile } from '../ports/machine';
import { SYSTEM_CLOCKS } from './elapsed-clock';
import { systemCode } from './errors';
import { spawnSync } from './process/child-process';

/** The file at `path`, readable by its owner alone. */
export function textFileAt(path: string): TextFile {
  const change = (write: () => void): boolean => {
    try {
      write();
      return true;
    } catch (error) {
      if (systemCode(error) === undefined) throw error;
      // Even a full disk allows this.
      fs.rmSync(path, { force: true });
      return false;
    }
  };
  return {
    read: () => orEmpty(() => fs.readFileSync(path, 'utf8')),
    append: (text) => change(() => fs.appendFileSync(path, text, { mode: 0o600 })),
    replace: (text) =>
      change(() => {
        fs.writeFileSync(`${path}.new`, text, { mode: 0o600 });
        fs.renameSync(`${path}.new`, path);
      }),
    sync: () => change(() => syncWithFolder(path)),
  };
}

/** The folder too, because the file may have been replaced or removed. */
function syncWithFolder(path: string): void {
  const fd = fs.openSync(path, 'a', 0o600);
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
    syncDirectorySync(dirname(path));
  }
}

/** This machine, as this process sees it. */
export function realMachine(): Machine {
  const now = (): Moment => ({
    uptimeMs: SYSTEM_CLOCKS.uptimeMs(),
    wallMs: SYSTEM_CLOCKS.wallMs(),
  });
  const { uptimeMs, wallMs } = now();
  // A time namespace shifts the uptime, and LXCFS counts it from the start of the container.
  const offsets = orEmpty(() => fs.readFileSync('/proc/self/timens_offsets', 'utf8'));
  const container = orEmpty(() => fs.readlinkSync('/proc/self/ns/pid'));
  return {
    // Without an id, the time of the boot serves as one. At worst a start passes for a reboot.
    bootId: readBootId().trim() || String(Math.round((wallMs - uptimeMs) / 10_000)),
    uptimeOrigin: `${container}${offsets}`.replace(/\s+/g, ','),
    now,
  };
}

function readBootId(): string {
  if (process.platform !== 'darwin') {
    return orEmpty(() => fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'));
  }
  const args = ['-n', 'kern.bootsessionuuid'];
  const { status, stdout } = spawnSync('/usr/sbin/sysctl', args, { encoding: 'utf8' });
  return status === 0 ? stdout : '';
}

function orEmpty(read: () => string): string {
  try {
    return read();
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    return '';
  }
}
