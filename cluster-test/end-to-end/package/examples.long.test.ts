/**
 * `examples/`, and those of the last release, against the packed tarball, as their README runs them.
 * An example that both share runs once. Needs the npm registry.
 */
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import t, { type Test } from 'tap';
import { packageRoot, packageVersion } from '../../../base/node/package-info';
import { npm } from '../../launch/fixtures/cache';
import { LAST_RELEASE, releaseManual, whyUnavailable } from '../../upgrade/release';
import { findHelm, findKubectl, newestKubectl, run } from '../../launch/kubectl';
import { bundleKubernetesClient } from './kubernetes-client';

const CURRENT = join(packageRoot(), 'examples');
const LAST_SHELL_OUTPUT = 'configmaps "settings" not found';
/** The examples take five minutes on two cores that other tests share. */
const TIMEOUT_MS = 900_000;

t.test('the examples pass on the packed tarball', async (t) => {
  const project = mkdtempSync(join(tmpdir(), 'keelson-examples-'));
  t.teardown(() => rmSync(project, { recursive: true, force: true }));
  const filter = (path: string) => basename(path) !== 'node_modules';
  cpSync(CURRENT, project, { recursive: true, filter });
  npm(packageRoot(), 'pack', '--ignore-scripts', '--pack-destination', project);
  npm(project, 'install', '--no-save', '--prefer-offline', `./keelson-${packageVersion()}.tgz`);
  await bundleKubernetesClient(project, project);
  symlinkSync(findKubectl(), join(project, 'node_modules', '.bin', 'kubectl'));
  symlinkSync(findHelm(newestKubectl), join(project, 'node_modules', '.bin', 'helm'));

  const output = await runIn(t, project, ['npm', 'test']);
  t.match(output, /\bpass 18\b/);
  t.match(output, LAST_SHELL_OUTPUT);

  const seen = new Set(foldersIn(CURRENT).map((name) => contentOf(join(CURRENT, name))));
  await t.test(`those of ${LAST_RELEASE}`, { skip: whyUnavailable(LAST_RELEASE) }, async (t) => {
    const examples = join(releaseManual(LAST_RELEASE), 'examples');
    for (const name of foldersIn(examples)) {
      // The example for kind is a hosted workflow, with nothing that can run here.
      if (seen.has(contentOf(join(examples, name))) || name === 'kind') continue;
      // Inside the project, so that it finds its packages and commands.
      const folder = join(project, LAST_RELEASE, name);
      cpSync(join(examples, name), folder, { recursive: true });
      const isShell = name === 'shell';
      const script = isShell ? 'sh routes.sh' : 'node --test';
      const printed = await runIn(t, folder, ['npm', 'exec', '--call', script]);
      t.match(printed, isShell ? LAST_SHELL_OUTPUT : /\bpass [1-9]/, name);
    }
  });
});

function foldersIn(examples: string): string[] {
  return readdirSync(examples, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'node_modules')
    .map(({ name }) => name);
}

function contentOf(path: string): string {
  if (!statSync(path).isDirectory()) return readFileSync(path, 'utf8');
  const names = readdirSync(path).sort();
  return JSON.stringify(names.map((name) => [name, contentOf(join(path, name))]));
}

async function runIn(t: Test, cwd: string, [file = '', ...args]: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run(file, args, { cwd, ms: TIMEOUT_MS });
  t.equal(exitCode, 0, 'it succeeds', { stdout, stderr });
  return stdout;
}
