/**
 * Goal: the programs in the README and `docs/` of the last release and of the working tree
 * work with the current build.
 * Method: the code blocks come from git. Those of a page run in order, in a copy of
 * `samples/project`. A page does not run if another makes the same calls and checks first.
 * Whole programs run as a reader runs them: each in a process of its own, without stand-ins.
 */
import type { Test } from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { builtPath } from '../../../base/node/package-info';
import { KEELSON } from '../../launch/process-cluster';
import { distinct, hasWholePrograms, readSamplePages, withoutPrefixes, type Page } from './pages';
import { moduleOf, portsOf, promisedOutput, withPorts } from './programs';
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

/** Adds a test to `root` for each page that has programs. */
export function testPrograms(root: Test): void {
  const pages = readSamplePages();
  for (const [where, samples] of programsOf(pages.filter((page) => !hasWholePrograms(page)))) {
    const skip = whyNotLoadable(samples.join());
    void root.test(`${where}: the programs run`, { skip }, (t) => runPrograms(t, samples));
  }
  const whole = distinct(pages.filter(hasWholePrograms), ({ programs, typeScript }) =>
    programs.length > 0 ? [{ programs, typeScript }] : [],
  );
  for (const [where, page] of whole) {
    void root.test(`${where}: each program runs by itself`, (t) => runWholePrograms(t, page));
  }
}

async function freePortsFor(samples: readonly string[]): Promise<Map<string, unknown>> {
  const fixed = portsOf(samples);
  const free = await freePorts(fixed.length);
  return new Map(fixed.map((port, i) => [port, free[i]]));
}

/** JavaScript is not compiled, so syntax that this Node.js lacks is an error. */
async function runWholePrograms(
  t: Test,
  { programs, typeScript }: Pick<Page, 'programs' | 'typeScript'>,
): Promise<void> {
  const ports = await freePortsFor(programs);
  const sourceOf = (code: string): string =>
    typeScript.includes(code) ? moduleOf(code, ports) : withPorts(code, ports);
  const files = Object.fromEntries(programs.map((code, i) => [`${i}.mjs`, sourceOf(code)]));
  const project = createProject(t, files);
  if (programs.some((code) => code.includes("dataDir: '.keelson'"))) {
    const up = ['up', '--detach', '--replicas=1', '--apiservers=0'];
    await runIn(t, project, process.execPath, KEELSON, ...up);
  }
  for (const [i, code] of programs.entries()) {
    const stdout = await runIn(t, project, 'env', 'BOOTSTRAP=1', process.execPath, `${i}.mjs`);
    const promised = promisedOutput(code);
    if (promised.length > 0) t.strictSame(stdout.trimEnd().split('\n'), promised);
  }
}

async function runPrograms(t: Test, samples: readonly string[]): Promise<void> {
  const ports = await freePortsFor(samples);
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
