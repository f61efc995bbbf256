/** A private temporary folder for credentials, removed at the latest when the process exits. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * The folders to remove at exit. They share one listener: Node prints a warning at the eleventh.
 */
const folders = new Set<TempFolder>();

function removeAll(): void {
  for (const folder of folders) folder.remove();
}

export class TempFolder {
  readonly path = mkdtempSync(join(tmpdir(), 'keelson-'));

  constructor() {
    if (folders.size === 0) process.on('exit', removeAll);
    folders.add(this);
  }

  /** Writes a file that only its owner can read, and returns its path. */
  write(name: string, text: string): string {
    const path = join(this.path, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }

  /** Idempotent. */
  remove(): void {
    rmSync(this.path, { recursive: true, force: true, maxRetries: 3 });
    folders.delete(this);
    if (folders.size === 0) process.off('exit', removeAll);
  }
}
