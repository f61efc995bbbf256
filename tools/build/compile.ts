/** Mirrors the sources into `dist/`: TypeScript is transpiled, and other files are copied. */
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { hashFiles, readStamp, removeStamp, writeStamp } from './steps';
import { runTsc, TSC_MANIFEST } from './tsc';

const TRANSPILE_CONFIG = 'dist/tsconfig.transpile.json';

/** Empties `dist/` if there is no record of its content, since stale files could be packed. */
export function removeUnknownOutput(): void {
  if (readStamp('compile') !== undefined) return;
  rmSync('dist', { recursive: true, force: true });
  writeStamp('compile', '[]');
}

/** Compiles the sources that have changed, and removes the output of deleted ones. */
export function compileSources(sources: readonly string[]): void {
  removeUnknownOutput();
  const before = new Map(JSON.parse(readStamp('compile') ?? '') as [path: string, hash: string][]);
  const shared = hashFiles(['tsconfig.json', TSC_MANIFEST, __filename]);
  const after = new Map(sources.map((path) => [path, shared + hashFiles([path])]));

  // Outdated files are marked first, in case this build is interrupted.
  const outdated = sources.filter((path) => before.get(path) !== after.get(path));
  const deleted = [...before.keys()].filter((path) => !after.has(path));
  for (const path of [...outdated, ...deleted]) before.set(path, 'outdated');
  writeStamp('compile', JSON.stringify([...before]));

  // Some bundles take the place of a compiled module, which is about to overwrite them.
  if (outdated.some((path) => path.startsWith('base/bundled/'))) removeStamp('packages');
  if (outdated.some((path) => !path.endsWith('.test.ts'))) removeStamp('bundle');

  for (const output of deleted.flatMap(outputsOf)) rmSync(output, { force: true });
  transpile(outdated.filter(isTypeScript));
  for (const path of outdated.filter((each) => !isTypeScript(each))) {
    mkdirSync(dirname(join('dist', path)), { recursive: true });
    copyFileSync(path, join('dist', path));
  }
  writeStamp('compile', JSON.stringify([...after]));
}

/** Where the build puts the JavaScript of a TypeScript source. */
function compiledPath(source: string): string {
  return join('dist', source.replace(/\.ts$/, '.js'));
}

function isTypeScript(path: string): boolean {
  return path.endsWith('.ts') && !path.endsWith('.d.ts');
}

function outputsOf(source: string): readonly string[] {
  if (!isTypeScript(source)) return [join('dist', source)];
  const code = compiledPath(source);
  return [code, `${code}.map`, code.replace(/\.js$/, '.d.ts')];
}

/** Each file is transpiled on its own: its imports are not read, and types are not checked. */
function transpile(sources: readonly string[]): void {
  if (sources.length === 0) return;
  const config = {
    extends: '../tsconfig.json',
    compilerOptions: { rootDir: '..', outDir: '.', noCheck: true, noResolve: true, types: [] },
    include: [],
    files: sources.map((path) => `../${path}`),
  };
  writeFileSync(TRANSPILE_CONFIG, JSON.stringify(config));
  runTsc(TRANSPILE_CONFIG);
  rmSync(TRANSPILE_CONFIG);
}
