/**
 * Goal: the programs in the README and `docs/` of each release still work with the current build.
 * Method: the code blocks come from git. Those of a page run in order, in a copy of
 * `samples/project`. A page does not run if another makes the same calls and checks first.
 */
import t from 'tap';
import { freePorts } from '../../base/test-support/free-ports';
import { builtPath } from '../../base/node/package-info';
import { distinct, readSamplePages, withoutPrefixes } from './samples/pages';
import { moduleOf, portsOf, promisedOutput } from './samples/programs';
import { archiveFor, createProject, runIn, whyNotLoadable } from './samples/sample-project';

const pages = distinct(readSamplePages(), ({ programs }) =>
  programs.length > 0 ? [programs] : [],
);

/** What each sample runs and checks. Its other comments and its layout make no difference. */
function stepsOf(samples: readonly string[]): string[] {
  const ports = new Map(portsOf(samples).map((port) => [port, port]));
  return samples.map((code) => JSON.stringify([moduleOf(code, ports), promisedOutput(code)]));
}

for (const [where, samples] of withoutPrefixes(pages, ([, each]) => stepsOf(each))) {
  t.test(`${where}: the programs run`, { skip: whyNotLoadable(samples.join()) }, async (t) => {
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
  });
}
