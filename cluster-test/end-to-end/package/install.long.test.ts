/** The package as users install it into an empty project. Needs the npm registry. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import t, { type Test } from 'tap';
import { packageRoot, packageVersion } from '../../../base/node/package-info';
import { npm } from '../../launch/fixtures/cache';
import { watchDemo } from '../commands/demo';
import { run } from '../../launch/kubectl';
import { ProcessCluster } from '../../launch/process-cluster';

const PROGRAM = `
  import { createApiServer } from 'keelson';
  import { RawNode, startRaftNode } from 'keelson/raft';
  import { isStoreError } from 'keelson/store';
  console.log(typeof createApiServer, typeof RawNode, typeof startRaftNode, typeof isStoreError);`;

function emptyProject(t: Test) {
  const project = mkdtempSync(join(tmpdir(), 'keelson-install-'));
  t.teardown(() => rmSync(project, { recursive: true, force: true }));
  writeFileSync(join(project, 'package.json'), '{}');
  return project;
}

const commandIn = (project: string) => join(project, 'node_modules', '.bin', 'keelson');

async function checkServesKubectl(t: Test, project: string) {
  const dataDir = join(project, '.keelson');
  const cluster = await ProcessCluster.start([], { dataDir, command: commandIn(project) });
  t.teardown(() => cluster.destroy());
  t.match(await cluster.kubectl().ok(['get', 'ns', '-o', 'name']), 'namespace/default');
}

t.test('installed from a tarball', async (t) => {
  const project = emptyProject(t);
  npm(packageRoot(), 'pack', '--pack-destination', project);
  npm(project, 'install', `./keelson-${packageVersion()}.tgz`);

  await t.test('keelson up serves kubectl', (t) => checkServesKubectl(t, project));

  await t.test('keelson demo runs', async (t) => {
    t.equal((await watchDemo(commandIn(project))).exitCode, 0);
  });

  await t.test('a TypeScript program compiles against it, and runs', async (t) => {
    writeFileSync(join(project, 'main.mts'), PROGRAM);
    const typeRoots = [join(packageRoot(), 'node_modules', '@types')];
    const compilerOptions = { module: 'nodenext', strict: true, types: ['node'], typeRoots };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    const tsc = await run(process.execPath, [require.resolve('typescript/bin/tsc'), '-p', project]);
    t.equal(tsc.exitCode, 0, tsc.stdout);
    const { stdout, stderr } = await run(process.execPath, [join(project, 'main.mjs')]);
    t.equal(stdout, 'function function function function\n', stderr);
  });

  // The program above sees the types of all our development dependencies, unlike a user's.
  await t.test('its declarations need no types of ws', (t) => {
    const dist = join(project, 'node_modules', 'keelson', 'dist');
    const declarations = readdirSync(dist, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.d.ts'),
    );
    t.ok(declarations.length > 0);
    t.same(
      declarations.filter((name) => /from ["']ws["']/.test(readFileSync(join(dist, name), 'utf8'))),
      [],
    );
    t.end();
  });
});

t.test('installed from a git URL, the last commit serves kubectl', async (t) => {
  const project = emptyProject(t);
  npm(project, 'install', '--allow-git=all', `git+${pathToFileURL(packageRoot()).href}`);
  await checkServesKubectl(t, project);
});
