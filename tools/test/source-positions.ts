/**
 * Turns positions in compiled files into positions in the sources. `--enable-source-maps` would do
 * that in each test's process, but it parses the map of every module even if nothing fails.
 */
import { existsSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { dirname, join } from 'node:path';

const POSITION = /(?<![^\s(])([^\s(]+\.js):(\d+):(\d+)/g;

/** Rewrites each `file.js:line:column` in `text` whose file has a source map beside it. */
export function toSourcePositions(text: string): string {
  return text.replace(POSITION, (position, path: string, line: string, column: string) => {
    const origin = readSourceMap(`${path}.map`)?.findOrigin(Number(line), Number(column));
    if (origin === undefined || !('fileName' in origin)) return position;
    return `${join(dirname(path), origin.fileName)}:${origin.lineNumber}:${origin.columnNumber}`;
  });
}

function readSourceMap(path: string): SourceMap | undefined {
  if (!existsSync(path)) return undefined;
  return new SourceMap(JSON.parse(readFileSync(path, 'utf8')) as SourceMapPayload);
}
