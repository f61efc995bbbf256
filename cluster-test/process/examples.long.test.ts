/**
 * `examples/`, and those of each release, against the packed tarball, as their README runs them.
 * Needs the npm registry.
 */
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import t, { type Test } from 'tap';
import { packageRoot, packageVersion } from '../../base/node/package-info';
import { npm } from '../fixtures/cache';
import { ALL_RELEASES, isUnchangedSince, releaseManual, whyUnavailable } from '../upgrade/release';
import { findHelm, findKubectl, newestKubectl, run } from './kubectl';

t.test('the examples pass on the packed tarball', async (t) => {
  const project = mkdtempSync(join(tmpdir(), 'keelson-examples-'));
  t.teardown(() => rmSync(project, { recursive: true, force: true }));
  const filter = (path: string) => basename(path) !== 'node_modules';
  cpSync(join(packageRoot(), 'examples'), project, { recursive: true, filter });
  npm(packageRoot(), 'pack', '--ignore-scripts', '--pack-destination', project);
  npm(project, 'install', '--no-save', '--prefer-offline', `./keelson-${packageVersion()}.tgz`);
  symlinkSync(findKubectl(), join(project, 'node_modules', '.bin', 'kubectl'));
  symlinkSync(findHelm(newestKubectl), join(project, 'node_modules', '.bin', 'helm'));

  t.match(await runExamples(t, project), /\bpass 16\b/);

  for (const release of ALL_RELEASES) {
    const skip =
      whyUnavailable(release) ||
      (isUnchangedSince(release, 'examples') && 'they equal the current examples');
    if (skip === false && !existsSync(join(releaseManual(release), 'examples'))) continue;
    await t.test(`those of ${release}`, { skip }, async (t) => {
      const examples = join(releaseManual(release), 'examples');
      // Inside the project, so that they find its packages and commands.
      cpSync(examples, join(project, release), { recursive: true });
      t.match(await runExamples(t, join(project, release)), /\bpass [1-9]/);
    });
  }
});

async function runExamples(t: Test, folder: string): Promise<string> {
  const { exitCode, stdout, stderr } = await run('npm', ['--prefix', folder, 'test'], {
    ms: 300_000,
  });
  t.equal(exitCode, 0, `${stdout}${stderr}`);
  t.match(stdout, 'configmaps "settings" not found', 'the shell script ran to its end');
  return stdout;
}
