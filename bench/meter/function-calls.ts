/** Turns V8's coverage into calls by source file. */
import { existsSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { firstWhere } from '../../base/collections/binary-search';

/** How often one function ran. */
export interface FunctionCalls {
  readonly file: string;
  readonly name: string;
  readonly calls: number;
}

/** Rarer functions belong to timers, not to the request. */
const LISTED_CALLS_MIN = 0.05;

/** Names the source file at an offset of a bundle. */
type FileFinder = (offset: number) => string | undefined;

const finders = new Map<string, FileFinder>();

function fileFinder(path: string): FileFinder {
  if (!path.endsWith('bin/main.js') || !existsSync(path)) return () => undefined;
  const source = readFileSync(path, 'utf8');
  const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')) as SourceMapPayload);
  const lineStarts = [...source.matchAll(/^/gm)].map(({ index }) => index);
  return (offset) => {
    const line = firstWhere(0, lineStarts.length, (at) => (lineStarts[at] ?? 0) > offset) - 1;
    const entry = map.findEntry(line, offset - (lineStarts[line] ?? 0));
    return 'originalSource' in entry ? entry.originalSource.replace('../../', '') : undefined;
  };
}

/** The functions that ran. */
export function functionsOf(scripts: readonly Profiler.ScriptCoverage[]): FunctionCalls[] {
  return scripts.flatMap(({ url, functions }) => {
    const path = url.replace('file://', '');
    const fileAt = finders.getOrInsertComputed(path, () => fileFinder(path));
    return functions.flatMap(({ functionName, ranges: [whole] }) => {
      if (whole === undefined || whole.count === 0) return [];
      const file = fileAt(whole.startOffset) ?? path;
      return { file, name: functionName || '()', calls: whole.count };
    });
  });
}

/** Whether it is keelson's, and not a library's or Node.js's. */
export function isOwn({ file }: FunctionCalls): boolean {
  return !file.startsWith('node:') && !file.includes('node_modules/');
}

/** All their calls. */
export function sumCalls(functions: readonly FunctionCalls[]): number {
  return functions.reduce((sum, { calls }) => sum + calls, 0);
}

/** A line for each file, with its functions' calls per request, the busiest first. */
export function listCalls(functions: readonly FunctionCalls[], requests: number): string {
  const listed = functions.filter(({ calls }) => calls / requests >= LISTED_CALLS_MIN);
  const share = (calls: number): number => Number((calls / requests).toFixed(1));
  return [...new Set(listed.map(({ file }) => file))]
    .map((file) => ({ file, own: listed.filter((each) => each.file === file) }))
    .sort((a, b) => sumCalls(b.own) - sumCalls(a.own))
    .map(({ file, own }) => {
      const names = own.map(({ name, calls }) => `${name} ${share(calls)}`);
      return `  ${share(sumCalls(own))} ${file}: ${names.join(', ')}`;
    })
    .join('\n');
}
