/** Mirrors the sources into `dist/`: TypeScript is transpiled, and other files are copied. */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import * as ts from 'typescript';
import { hashFiles, readStamp, writeStamp } from './steps';

/** Compiles the sources that have changed, and removes the output of deleted ones. */
export function compileSources(sources: readonly string[]): void {
  const stamp = readStamp('compile');
  // Without a record of what is in there, stale files could end up in the package.
  if (stamp === undefined) rmSync('dist', { recursive: true, force: true });
  const before = new Map(JSON.parse(stamp ?? '[]') as [path: string, hash: string][]);
  const shared = ts.version + hashFiles(['tsconfig.json', __filename]);
  const after = new Map(sources.map((path) => [path, shared + hashFiles([path])]));

  // Outdated files are marked first, in case this build is interrupted.
  const outdated = sources.filter((path) => before.get(path) !== after.get(path));
  const deleted = [...before.keys()].filter((path) => !after.has(path));
  for (const path of [...outdated, ...deleted]) before.set(path, 'outdated');
  writeStamp('compile', JSON.stringify([...before]));

  for (const output of deleted.flatMap(outputsOf)) rmSync(output, { force: true });
  const options = compilerOptions();
  for (const path of outdated) {
    mkdirSync(dirname(join('dist', path)), { recursive: true });
    if (isTypeScript(path)) transpile(path, options);
    else copyFileSync(path, join('dist', path));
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

function compilerOptions(): ts.CompilerOptions {
  const config = JSON.parse(readFileSync('tsconfig.json', 'utf8')) as { compilerOptions: object };
  return ts.convertCompilerOptionsFromJson(config.compilerOptions, '.').options;
}

function transpile(source: string, options: ts.CompilerOptions): void {
  const result = ts.transpileModule(readFileSync(source, 'utf8'), {
    compilerOptions: options,
    fileName: source,
    reportDiagnostics: true,
  });
  const syntaxErrors = ts.formatDiagnostics(result.diagnostics ?? [], ts.createCompilerHost({}));
  if (syntaxErrors !== '') throw new Error(syntaxErrors);
  const output = compiledPath(source);
  const map = JSON.parse(result.sourceMapText ?? '{}') as object;
  const sources = [relative(dirname(output), source)];
  writeFileSync(output, result.outputText);
  writeFileSync(`${output}.map`, JSON.stringify({ ...map, sources }));
}
