/** Passes on the warnings and errors that members write to their log files. */
import { closeSync, fstatSync, globSync, openSync, readSync } from 'node:fs';
import { basename, join } from 'node:path';
import { systemCode } from '../../../base/node';

const LOOK_EVERY_MS = 100;
const ROUTINE = /^\S+ (INFO|DEBUG) |^$/;

/** Follows the files of a `logs` folder, from their present ends. */
export class LogFollower {
  readonly #folder: string;
  /** By file name, how far it was read. A rotation gives the name another inode. */
  readonly #read = new Map<string, { readonly inode: number; readonly bytes: number }>();
  readonly #log: (line: string) => void;
  readonly #timer: NodeJS.Timeout;

  constructor(folder: string, log: (line: string) => void) {
    this.#folder = folder;
    this.#log = log;
    for (const file of this.#files()) this.#newLines(file);
    this.#timer = setInterval(() => this.#look(), LOOK_EVERY_MS);
  }

  /** Passes on the last lines. */
  close(): void {
    clearInterval(this.#timer);
    this.#look();
  }

  #files(): string[] {
    return globSync('*.log', { cwd: this.#folder });
  }

  #look(): void {
    for (const file of this.#files()) {
      for (const line of this.#newLines(file)) {
        if (!ROUTINE.test(line)) this.#log(`${basename(file, '.log')}: ${line}`);
      }
    }
  }

  #newLines(file: string): string[] {
    let fd: number;
    try {
      fd = openSync(join(this.#folder, file), 'r');
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return [];
      throw error;
    }
    try {
      const { ino: inode, size } = fstatSync(fd);
      const earlier = this.#read.get(file);
      const from = earlier?.inode === inode && earlier.bytes <= size ? earlier.bytes : 0;
      const bytes = Buffer.alloc(size - from);
      readSync(fd, bytes, 0, bytes.length, from);
      const whole = bytes.lastIndexOf('\n') + 1;
      this.#read.set(file, { inode, bytes: from + whole });
      return bytes.toString('utf8', 0, whole).split('\n');
    } finally {
      closeSync(fd);
    }
  }
}
