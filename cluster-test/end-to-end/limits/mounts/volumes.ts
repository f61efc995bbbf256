/** Mounts for the cases of `mounts.test.ts`, which gives each a namespace and a directory. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';

/** A new directory, which the parent process removes. */
export function newDirectory(): string {
  return fs.realpathSync(fs.mkdtempSync(join(process.argv[2] as string, 'case-')));
}

/** A copy of a directory, which nothing may change. */
export class Volume {
  readonly #path = newDirectory();
  readonly #before: readonly string[];
  #target: string | undefined;

  constructor(original: string) {
    // A running member renames `spare.new` at any moment.
    const filter = (path: string): boolean =>
      !path.endsWith('spare.new') && !fs.lstatSync(path).isSocket();
    fs.cpSync(original, this.#path, { recursive: true, filter });
    this.#before = this.#describe();
  }

  mountOver(target: string): void {
    execFileSync('mount', ['--bind', this.#path, target]);
    this.#target = target;
  }

  /** Also unmounts it. The times of directories show even a file that came and went. */
  checkUnchanged(t: Test): void {
    t.strictSame(this.#describe(), this.#before, 'the volume is unchanged');
    execFileSync('umount', ['--lazy', this.#target as string]);
  }

  #describe(): string[] {
    const names = ['', ...fs.readdirSync(this.#path, { recursive: true }).map(String)];
    return names.sort().map((name) => {
      const path = join(this.#path, name);
      const stats = fs.lstatSync(path, { bigint: true });
      const bytes = stats.isFile() ? fs.readFileSync(path) : '';
      return `${name} ${stats.ctimeNs} ${createHash('sha1').update(bytes).digest('hex')}`;
    });
  }
}
