/**
 * The packed kit under each test runner and module system. It is unpacked without its
 * dependencies, so it can load no native module. Needs the npm registry for vitest and jest.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import t from 'tap';
import { packageRoot, packageVersion } from '../base/node/package-info';
import { npm } from '../cluster-test/launch/fixtures/cache';
import { installedFixture } from '../cluster-test/launch/fixtures/install';
import { findKubectl } from '../cluster-test/launch/kubectl';

const PROGRAM = `
  import { startKeelson, type Snapshot } from 'keelson/testing';
  import type {} from 'keelson';
  import type {} from 'keelson/raft';
  import type {} from 'keelson/store';
  async function main() {
    await using k = await startKeelson({ webhooks: true });
    const snapshot: Snapshot = await k.snapshot();
    await k.reset(snapshot);
    console.log(k.webhooks.host, (await k.fetch('/readyz')).status);
    // @ts-expect-error
    await k.addUser({}).catch(() => {});
  }
  void main();`;

const fixture = installedFixture('test-runners');
const root = mkdtempSync(join(tmpdir(), 'keelson-runners-'));
t.teardown(() => rmSync(root, { recursive: true, force: true }));
const tarball = join(root, `keelson-${packageVersion()}.tgz`);
npm(packageRoot(), 'pack', '--pack-destination', root);
const installed = join(root, 'node_modules', 'keelson');
mkdirSync(installed, { recursive: true });
execFileSync('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1']);
symlinkSync(join(fixture, 'node_modules', 'vitest'), join(root, 'node_modules', 'vitest'));

function newProject() {
  const project = mkdtempSync(join(root, 'project-'));
  writeFileSync(join(project, 'package.json'), '{}');
  return project;
}

/** Throws unless the process succeeds and exits by itself. */
function node(cwd: string, args: string[]) {
  const env = { ...process.env, KUBECTL: findKubectl(), NO_COLOR: '1' };
  const result = spawnSync(process.execPath, args, {
    cwd,
    env,
    encoding: 'utf8',
    timeout: 120_000,
  });
  const output = result.stdout + result.stderr;
  if (result.status !== 0) throw new Error(`${args.join(' ')} failed: ${output}`);
  return output;
}

const vitest = [join(fixture, 'node_modules/vitest/vitest.mjs'), 'run', '--maxWorkers=2'];
const jest = [join(fixture, 'node_modules/jest/bin/jest.js'), '--no-cache'];
const RUNS: [string, string, string[]][] = [
  ['node:test', 'with-node.mjs', ['--test', '--test-concurrency=2']],
  ['vitest in processes', 'with-vitest.mjs', [...vitest, '--pool=forks']],
  ['vitest in threads', 'with-vitest.mjs', [...vitest, '--pool=threads']],
  ['jest in processes', 'with-jest.js', [...jest, '--maxWorkers=2']],
  ['jest with leak detection', 'with-jest.js', [...jest, '--detectOpenHandles']],
];

for (const [name, file, args] of RUNS) {
  t.test(`two test files pass under ${name}`, (t) => {
    const project = newProject();
    copyFileSync(join(fixture, 'scenario.js'), join(project, 'scenario.js'));
    for (const copy of ['a', 'b']) {
      copyFileSync(join(fixture, file), join(project, `${copy}.test${extname(file)}`));
    }
    const output = node(project, args);
    t.match(output, /pass 2|2 passed/);
    t.notMatch(output, /open handle|not exit|failed to exit/);
    t.end();
  });
}

t.test('await using compiles against the types, and runs as ESM and as CommonJS', (t) => {
  const project = newProject();
  for (const file of ['main.mts', 'main.cts']) writeFileSync(join(project, file), PROGRAM);
  // A user has no other types, such as those of ws.
  const types = join(project, 'node_modules', '@types');
  mkdirSync(types, { recursive: true });
  symlinkSync(join(packageRoot(), 'node_modules', '@types', 'node'), join(types, 'node'));
  const compilerOptions = {
    module: 'nodenext',
    target: 'es2022',
    lib: ['es2022', 'esnext.disposable'],
    strict: true,
    types: ['node'],
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  node(project, [require.resolve('typescript/bin/tsc')]);
  for (const file of ['main.mjs', 'main.cjs']) t.equal(node(project, [file]), '127.0.0.1 200\n');
  t.end();
});

t.test('npm resolves the package and its dependencies for Windows', (t) => {
  const added = npm(newProject(), 'install', '--dry-run', '--os=win32', '--cpu=x64', tarball);
  t.match(added, /add keelson /);
  t.match(added, /win32-x64/);
  t.end();
});
