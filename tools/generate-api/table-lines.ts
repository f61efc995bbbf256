/**
 * The lines of the committed tables: words, then attributes. An attribute is `name=JSON`, or a bare
 * name for true. A line holds from the version `since` and up to, but not in, the version `before`.
 */
import { readFileSync } from 'node:fs';
import { isAtLeast, type KubernetesVersion } from '../../apiserver/features';

/** The versions in which a line holds. A missing bound is open. */
export interface Lifetime {
  readonly since?: KubernetesVersion | undefined;
  readonly before?: KubernetesVersion | undefined;
}

/** Whether a line holds in a version. */
export function holdsIn({ since, before }: Lifetime, version: KubernetesVersion): boolean {
  if (since !== undefined && !isAtLeast(version, since)) return false;
  return before === undefined || !isAtLeast(version, before);
}

/** The lines of a file, without empty ones and comments. */
export function readLines(path: string): readonly string[] {
  const lines = readFileSync(path, 'utf8').split(/\r?\n/);
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}

/** Each attribute after a space. */
export function formatAttributes(attributes: object): string {
  return Object.entries(attributes)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => (value === true ? name : `${name}=${JSON.stringify(value)}`))
    .map((word) => ` ${word.replaceAll(' ', '\\u0020')}`)
    .join('');
}

/** The inverse of {@link formatAttributes}. */
export function parseAttributes(words: readonly string[]): Lifetime {
  return Object.fromEntries(
    words.map((word) => {
      const [name = '', value = 'true'] = word.split(/=(.*)/);
      return [name, JSON.parse(value) as unknown];
    }),
  );
}
