/** What a run does to a member's files, behind the member's back. */
import { closeSync, copyFileSync, ftruncateSync, linkSync, mkdirSync, openSync } from 'node:fs';
import { readdirSync, readFileSync, readSync, rmSync, statSync, writeSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Flip } from '../plan/plan';

/** The size of each file, by its path below `directory`. LevelDB may be deleting some. */
function sizesIn(directory: string): Map<string, number> {
  const sizes = new Map<string, number>();
  const names = unlessGone(() => readdirSync(directory, { recursive: true, encoding: 'utf8' }));
  for (const name of names?.sort() ?? []) {
    const status = statSync(join(directory, name), { throwIfNoEntry: false });
    if (status?.isFile() === true) sizes.set(name, status.size);
  }
  return sizes;
}

function unlessGone<T>(call: () => T): T | undefined {
  try {
    return call();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return undefined;
  }
}

export function pathsIn(directory: string): string[] {
  return [...sizesIn(directory).keys()];
}

export function bytesIn(directory: string): number {
  return [...sizesIn(directory).values()].reduce((sum, size) => sum + size, 0);
}

/**
 * Leaves in `to` what a SIGKILL would leave of a running member now. This thread is busy meanwhile,
 * so the other threads soon run out of work, and the files stay the same during a whole copy.
 */
export function copyAsKilled(from: string, to: string): void {
  for (;;) {
    const sizes = sizesIn(from);
    rmSync(to, { recursive: true, force: true });
    for (const name of sizes.keys()) {
      mkdirSync(dirname(join(to, name)), { recursive: true });
      // A table and its link in `unverified` must stay one file.
      const copy = name.endsWith('.ldb') ? linkSync : copyFileSync;
      unlessGone(() => copy(join(from, name), join(to, name)));
    }
    const isSame = [from, to].every((each) => isDeepStrictEqual(sizesIn(each), sizes));
    if (isSame && sizes.size > 0) return;
  }
}

/** Flips a bit in one of the tables. Returns false if there is none. */
export function flipBit(directory: string, flip: Flip): boolean {
  const tables = [...sizesIn(directory)].filter(
    ([name, size]) => name.endsWith('.ldb') && size > 0,
  );
  const weightOf = ([, size]: [string, number]): number => (flip.isBySize ? size : 1);
  let left = flip.tableShare * tables.reduce((sum, table) => sum + weightOf(table), 0);
  const [name, size = 0] = tables.find((table) => (left -= weightOf(table)) < 0) ?? [];
  const file = name === undefined ? name : unlessGone(() => openSync(join(directory, name), 'r+'));
  if (file === undefined) return false;
  const byte = Buffer.alloc(1);
  const offset = Math.floor(flip.offsetShare * size);
  readSync(file, byte, 0, 1, offset);
  byte.writeUInt8(byte.readUInt8() ^ (1 << flip.bit));
  writeSync(file, byte, 0, 1, offset);
  if (flip.isCut) ftruncateSync(file, offset);
  closeSync(file);
  return true;
}

/** The files that contain one of the texts. */
export function filesWith(directory: string, texts: readonly string[]): string[] {
  return pathsIn(directory).filter((name) => {
    // Closing any descriptor of that file would release LevelDB's lock.
    if (name.endsWith('LOCK')) return false;
    const content = unlessGone(() => readFileSync(join(directory, name)));
    return texts.some((text) => content?.includes(text, 0, 'latin1'));
  });
}
