/** The code blocks in the README and `docs/` of the last release, and of the working tree. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../base/node/package-info';
import { LAST_RELEASE, releaseManual, whyUnavailable } from '../release';

/** One page of one version. */
export interface Page {
  /** The last release, or `current`. */
  readonly version: string;
  readonly path: string;
  /** The JavaScript and TypeScript blocks. */
  readonly programs: readonly string[];
  /** The TypeScript blocks among `programs`. */
  readonly typeScript: readonly string[];
  /** The blocks that may hold shell commands. */
  readonly transcripts: readonly string[];
}

/** The release first. The working tree is included, since it becomes the next release. */
export function readPages(): readonly Page[] {
  const current = pagesOf('current', packageRoot());
  if (whyUnavailable(LAST_RELEASE) !== false) return current;
  return [...pagesOf(LAST_RELEASE, releaseManual(LAST_RELEASE)), ...current];
}

/**
 * All pages but those that tests of their own follow from block to block. A program that dials the
 * manual's machines is left out too: `day-two.long.test.ts` runs it in a network that has them.
 */
export function readSamplePages(): readonly Page[] {
  return readPages()
    .filter(({ path }) => !/\/(tutorial|control-plane|machines)\.md$/.test(path))
    .map((page) => ({
      ...page,
      programs: page.programs.filter((code) => !code.includes("'10.0.0.1:")),
    }));
}

/** Whether each sample is a whole program, and not a fragment. */
export function hasWholePrograms({ path }: Page): boolean {
  return path.startsWith('docs/store/');
}

/** Leaves out each sample whose steps are the first steps of another. Of equals the first stays. */
export function withoutPrefixes<T>(
  samples: readonly T[],
  stepsOf: (sample: T) => readonly string[],
): T[] {
  const all = samples.map((sample) => ({ sample, steps: stepsOf(sample) }));
  const isCovered = (steps: readonly string[], index: number): boolean =>
    all.some(
      (other, i) =>
        (i < index || other.steps.length > steps.length) &&
        steps.every((step, at) => step === other.steps[at]),
    );
  return all.filter(({ steps }, index) => !isCovered(steps, index)).map(({ sample }) => sample);
}

/** Each distinct sample, with the first page that has it. */
export function distinct<T>(
  pages: readonly Page[],
  samplesOf: (page: Page) => readonly T[],
): (readonly [string, T])[] {
  const found = new Map<string, readonly [string, T]>();
  for (const page of pages) {
    for (const sample of samplesOf(page)) {
      const key = JSON.stringify(sample);
      if (!found.has(key)) found.set(key, [`${page.version} ${page.path}`, sample]);
    }
  }
  return [...found.values()];
}

function pagesOf(version: string, root: string): Page[] {
  const names = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' });
  // The generated reference quotes comments, whose samples are fragments.
  const docs = names.filter((name) => name.endsWith('.md') && !name.startsWith('reference/'));
  return ['README.md', ...docs.map((name) => `docs/${name}`)].map((path) => {
    const blocks = [...readFileSync(join(root, path), 'utf8').matchAll(/^```(\w*)\n([^]*?)^```/gm)];
    const written = (...languages: string[]): string[] =>
      blocks
        .filter(([, language = '']) => languages.includes(language))
        .map(([, , code = '']) => code);
    const transcripts = written('', 'sh', 'bash', 'console');
    return { version, path, programs: written('js', 'ts'), typeScript: written('ts'), transcripts };
  });
}
