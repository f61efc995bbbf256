/** Finds a file's imports by their text. Parsing all files would take many seconds. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The relative specifiers in each kind of file. In a source, only those that load code count. */
const SPECIFIERS: Readonly<Record<string, RegExp>> = {
  '.js': /\brequire\(\s*["'](\.[^"']*)/g,
  '.d.ts': /\b(?:from |import[ (])["'](\.[^"']*)/g,
  '.ts': /(?:^(?:im|ex)port (?!type )(?:[^;']* from )?|\brequire(?:\.resolve)?\(\s*)'(\.[^']*)/gm,
};

/** The project's files that `text`, the content of `file`, imports. A lazy `require` counts. */
export function findImports(
  file: string,
  text: string,
  exists: (path: string) => boolean = existsSync,
): string[] {
  const [extension = ''] = /(\.d)?\.\w+$/.exec(file) ?? [];
  const pattern = SPECIFIERS[extension];
  if (pattern === undefined) return [];
  return [...text.matchAll(pattern)].flatMap(([, specifier = '']) => {
    const path = join(dirname(file), specifier);
    // Sources also import generated JavaScript.
    const ends = [extension, `/index${extension}`, ...(extension === '.ts' ? ['.js'] : [])];
    return ends.map((end) => path + end).find(exists) ?? [];
  });
}
