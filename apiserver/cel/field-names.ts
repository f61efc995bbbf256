/** Escapes field names that are not valid CEL identifiers (k8s: cel.Escape). */
import { RESERVED_WORDS } from './syntax';

const escapes = [
  ['__', '__underscores__'],
  ['.', '__dot__'],
  ['-', '__dash__'],
  ['/', '__slash__'],
] as const;

/** The name of a field in CEL; undefined if it has none. */
export function escapedName(name: string): string | undefined {
  if (!/^[a-zA-Z_./-][a-zA-Z0-9_./-]*$/.test(name)) return undefined;
  if (RESERVED_WORDS.has(name)) return `__${name}__`;
  return escapes.reduce((text, [plain, escape]) => text.replaceAll(plain, escape), name);
}

/** The field that an escaped name stands for. */
export function plainName(name: string): string {
  const [, word = ''] = /^__(.+)__$/.exec(name) ?? [];
  if (RESERVED_WORDS.has(word)) return word;
  return name.replace(
    /__(underscores|dot|dash|slash)__/g,
    (found) => escapes.find(([, escape]) => escape === found)?.[0] ?? found,
  );
}
