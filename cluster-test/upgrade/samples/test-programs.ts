/**
 * Goal: the programs in the README and `docs/` of each release still work with the current build.
 * Method: the code blocks come from git. Those of a page run in order, in a copy of
 * `samples/project`. A page does not run if another makes the same calls and checks first.
 */
import type { Test } from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { builtPath } from '../../../base/node/package-info';
import { LAST_RELEASE } from '../release';
import { distinct, readSamplePages, withoutPrefixes, type Page } from './pages';
import { moduleOf, portsOf, promisedOutput } from './programs';
import { archiveFor, createProject, runIn, whyNotLoadable } from './sample-project';

/** What each sample runs and checks. Its other comments and its layout make no difference. */
function stepsOf(samples: readonly string[]): string[] {
  const ports = new Map(portsOf(samples).map((port) => [port, port]));
  return samples.map((code) => JSON.stringify([moduleOf(code, ports), promisedOutput(code)]));
}

/** The programs of each page that no other page covers. Of equal pages the first stays. */
function programsOf(pages: readonly Page[]): (readonly [string, readonly string[]])[] {
  const all = distinct(pages, ({ programs }) => (programs.length > 0 ? [programs] : []));
  return withoutPrefixes(all, ([, samples]) => stepsOf(samples));
}

/**
 * Adds a test to `root` for each page of the newest release and the working tree, or for each
 * older page that those do not cover.
 */
export function testPrograms(root: Test, age: 'newest' | 'older'): void {
  const isNewest = (version: string): boolean => version === LAST_RELEASE || version === 'current';
  const pages = readSamplePages();
  const newest = pages.filter(({ version }) => isNewest(version));
  const older = pages.filter(({ version }) => !isNewest(version));
  const programs =
    age === 'newest'
      ? programsOf(newest)
      : programsOf([...newest, ...older]).filter(([where]) => !isNewest(where.split(' ')[0] ?? ''));
  for (const [where, samples] of programs) {
    const skip = whyNotLoadable(samples.join());
    void root.test(`${where}: the programs run`, { skip }, (t) => runPrograms(t, samples));
  }
}

async function runPrograms(t: Test, samples: readonly string[]): Promise<void> {
  const fixed = portsOf(samples);
  const free = await freePorts(fixed.length);
  const ports = new Map(fixed.map((port, i) => [port, free[i]]));
  const files = Object.fromEntries(samples.map((code, i) => [`${i}.mjs`, moduleOf(code, ports)]));
  const main = builtPath('cluster-test/upgrade/samples/main.ts');
  const project = createProject(t, { ...files, ...archiveFor(samples.join()) });
  const stdout = await runIn(t, project, process.execPath, main, ...Object.keys(files));
  const promised = samples.flatMap(promisedOutput);
  t.strictSame(
    stdout.split('\n').filter((line) => promised.includes(line)),
    promised,
  );
}
