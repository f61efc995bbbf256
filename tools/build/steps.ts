/** Remembers what each build step was last run on, so that an unchanged step is skipped. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';

/** Inside `dist/`, so that removing that folder forces a full build. */
const STAMP_FOLDER = 'dist/.stamps';

/** Inputs of every step: the versions of the tools, and the compiler options. */
const SHARED_INPUTS: readonly string[] = ['package-lock.json', 'tsconfig.json'];

/** Runs `step` unless it has already succeeded on the same content of `inputs`. */
export function runIfChanged(name: string, inputs: readonly string[], step: () => void): void {
  const hash = hashFiles([...SHARED_INPUTS, ...inputs]);
  if (readStamp(name) === hash) return;
  // A step that fails halfway leaves output that matches neither the old inputs nor the new.
  removeStamp(name);
  step();
  writeStamp(name, hash);
}

/** Whether the step has already succeeded on the same content of `inputs`. */
export function isCurrent(name: string, inputs: readonly string[]): boolean {
  const stamp = readStamp(name);
  return stamp !== undefined && stamp === hashFiles([...SHARED_INPUTS, ...inputs]);
}

/** Makes the step run again at the next build. */
export function removeStamp(name: string): void {
  rmSync(join(STAMP_FOLDER, name), { force: true });
}

/** Runs `build`, then dates the stamps with its start. `ensure.js` looks for later changes. */
export function stampWhenDone(names: readonly string[], build: () => void): void {
  const start = new Date();
  build();
  for (const name of names) {
    writeStamp(name, '');
    utimesSync(join(STAMP_FOLDER, name), start, start);
  }
}

/** `entry` and every project file that it imports, directly or not. */
export function importedFiles(entry: string): readonly string[] {
  const { metafile } = buildSync({
    entryPoints: [entry],
    bundle: true,
    platform: 'node',
    packages: 'external',
    write: false,
    metafile: true,
  });
  return Object.keys(metafile.inputs);
}

/** One hash over the names and contents of files. */
export function hashFiles(paths: readonly string[]): string {
  const hash = createHash('sha256');
  for (const path of paths) hash.update(`${path}\0`).update(readFileSync(path));
  return hash.digest('base64');
}

/** The records of those steps that have run: the inputs of a step that reads their output. */
export function stampFiles(names: readonly string[]): readonly string[] {
  return names.map((name) => join(STAMP_FOLDER, name)).filter(existsSync);
}

/** What a step recorded at its last run, if it has run. */
export function readStamp(name: string): string | undefined {
  const path = join(STAMP_FOLDER, name);
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
}

/** Records what a step has run on. */
export function writeStamp(name: string, text: string): void {
  mkdirSync(STAMP_FOLDER, { recursive: true });
  writeFileSync(join(STAMP_FOLDER, name), text);
}
