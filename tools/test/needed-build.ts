/** Builds what the selected tests need. Most load only modules, which take a moment to build. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findImports } from '../build/imports';

/** Code that can reach a bundle or the bootstrap image: by a path, or as one of their modules. */
const REACHES_PACKAGE =
  /\.(builtPath|packageRoot)\)\(|\/(open-(in-memory|durable)|member\/worker|bootstrap-image)["']\)/;

/** Whether one of the compiled test files, or a module that it imports, needs the whole build. */
export function needsBundles(tests: readonly string[]): boolean {
  const modules = new Set(tests.map((file) => join('dist', file.replace(/\.ts$/, '.js'))));
  // The loop also visits what it adds.
  for (const path of modules) {
    const code = readFileSync(path, 'latin1');
    if (REACHES_PACKAGE.test(code)) return true;
    const exists = (file: string): boolean => modules.has(file) || existsSync(file);
    for (const file of findImports(path, code, exists)) modules.add(file);
  }
  return false;
}

/** Installs and builds what is missing or stale. Returns false if that fails, as it has printed. */
export function ensureBuilt(...flags: readonly string[]): boolean {
  const args = ['tools/build/ensure.js', ...flags];
  return spawnSync(process.execPath, args, { stdio: 'inherit' }).status === 0;
}
