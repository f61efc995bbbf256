/** The release checklist resumes, and repeats only what a late change affects. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { packageVersion } from '../../base/node/package-info';
import { ALL_RELEASES } from '../../cluster-test/upgrade/release';
import { isDue, runStep } from './checklist';
import { releaseSteps, type Step } from './steps';

t.test('a step is due until it passes, and again after a change that affects it', (t) => {
  t.chdir(t.testdir({ '.gitignore': '.cache', code: 'false', page: '' }));
  const git = (line: string) =>
    execFileSync('git', `-c user.name=a -c user.email=a@example.com ${line}`.split(' '));
  const commit = (file: string, text: string) => {
    writeFileSync(file, text);
    for (const line of ['add .', 'commit -qm change']) git(line);
    return git('rev-parse HEAD').toString().trim();
  };
  const step: Step = {
    name: 'a',
    command: (passedAt) => `echo '# since ${passedAt}'; . ./code`,
    isAffectedBy: (changed) => changed.includes('code'),
  };
  git('init -q');
  t.throws(() => runStep(step), /Commit your changes/);
  commit('code', 'false');
  t.strictSame([runStep(step), isDue(step)], [false, true]);
  const passed = commit('code', 'true');
  t.strictSame([runStep(step), isDue(step)], [true, false]);
  commit('page', 'edited');
  t.notOk(isDue(step));
  commit('code', 'true; true');
  t.strictSame([isDue(step), runStep(step), isDue(step)], [true, true, false]);
  const log = () => readFileSync(`.cache/checklist/${packageVersion()}/a.log`, 'utf8');
  t.equal(log(), `# since ${passed}\n`);
  runStep(step, { isWhole: true });
  t.equal(log(), '# since undefined\n');
  t.strictSame([runStep({ ...step, command: () => 'false' }), isDue(step)], [false, true]);
  t.end();
});

t.test('a late fix repeats the steps that it affects, and the full run', (t) => {
  const steps = releaseSteps('0.6.0');
  const due = (...changed: string[]) =>
    steps
      .filter((step) => step.isAffectedBy(changed))
      .map(({ name }) => name)
      .join(' ');
  t.equal(due(), '');
  t.equal(due('docs/performance.md'), 'mutants install full');
  t.equal(due('raft/core/paper.test.ts'), 'mutants full');
  const ofProduct = 'faults install bench-work bench-builds full';
  t.equal(due('store/watch/range-tree.ts'), `mutants simulator ${ofProduct}`);
  t.equal(due('cli/main.ts'), `mutants ${ofProduct}`);
  t.end();
});

t.test('the changelog has a dated section for each release, newest first', (t) => {
  const sections = readFileSync('CHANGELOG.md', 'utf8').matchAll(/^## (.+)\n\nReleased on /gm);
  const versions = [...sections].map(([, version]) => version).reverse();
  t.strictSame(versions.slice(0, ALL_RELEASES.length), ALL_RELEASES);
  t.end();
});
