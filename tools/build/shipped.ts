/**
 * Decides which files of `dist/` go into the package: those that its entry points and their types
 * reach. The rest is tests, tools, internal declarations, and modules that run only in a bundle.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, normalize } from 'node:path';
import { findImports } from './imports';
import { filesBelow } from './sources';

/** Files that no module names in a `require` or `builtPath` with a literal. */
const OTHER_FILES = [
  'dist/bin/main.js',
  'dist/bin/licenses.txt',
  ...['index.html', 'app.js', 'app.css', 'licenses.txt'].map((name) => `dist/ui/${name}`),
];

const LOADED_BY_PATH = /\bbuiltPath\)?\(\s*["']([^"']+)/g;

interface Manifest {
  readonly bin: Record<string, string>;
  readonly exports: Record<string, string | Record<string, string>>;
}

/** Lists each folder's shipped entries in its `.npmignore`. One long list would make npm slow. */
export function markShippedFiles(): void {
  const folders = new Map<string, Set<string>>();
  for (const file of shippedFiles()) {
    for (let path = file; dirname(path) !== '.'; path = dirname(path)) {
      folders.getOrInsertComputed(dirname(path), () => new Set()).add(basename(path));
    }
  }
  for (const [folder, names] of folders) {
    const exceptions = [...names].map((name) => `!/${name}\n`);
    writeFileSync(join(folder, '.npmignore'), `/*\n${exceptions.join('')}`);
  }
}

function shippedFiles(): ReadonlySet<string> {
  const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Manifest;
  const entryPoints = [manifest.bin, ...Object.values(manifest.exports)]
    .flatMap((targets) => (typeof targets === 'string' ? [] : Object.values(targets)))
    .map(normalize)
    // A build may skip the declarations.
    .filter(existsSync);
  const files = new Set([...entryPoints, ...OTHER_FILES, ...filesBelow('dist/api')]);
  // The loop also visits what it adds.
  for (const file of files) for (const needed of filesNeededBy(file)) files.add(needed);
  return files;
}

function filesNeededBy(file: string): readonly string[] {
  if (!/\.(js|d\.ts)$/.test(file)) return [];
  // A bundle may continue a string on the next line.
  const text = readFileSync(file, 'latin1').replaceAll('\\\n', '');
  const byPath = [...text.matchAll(LOADED_BY_PATH)].map(([, source = '']) =>
    join('dist', source.replace(/\.ts$/, '.js')),
  );
  return [...findImports(file, text), ...byPath];
}
