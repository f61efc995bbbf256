/**
 * The package as its users get it: packed, installed into an empty folder, started with npx. Needs
 * the npm registry, which the gate has; elsewhere it is left out unless CI=true asks for it.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { isLongRun } from '../../base/testing/run-size';
import { watchDemo } from './demo';
import { run } from './kubectl';
import { ProcessCluster } from './process-cluster';

t.setTimeout(240_000);

/** Of `cluster-test`, only what `keelson cluster-test` and `keelson demo` run on ships. */
const SHIPPED = 'check|demo|faults|harness|history|report|run|workloads';
const NOT_SHIPPED = new RegExp(
  `^dist/.*(testing|conformance|\\.test\\.)|^dist/cluster-test/(?!(${SHIPPED})/)`,
);
const PROJECT = packageRoot();
const skip = isLongRun ? false : 'needs the npm registry: run with CI=true';

t.test('what ships asks for no package that does not come with it', (t) => {
  const { dependencies } = JSON.parse(readFileSync(join(PROJECT, 'package.json'), 'utf8')) as {
    readonly dependencies: Readonly<Record<string, string>>;
  };
  // `ws` does without these two.
  const optional = ['bufferutil', 'utf-8-validate'];
  const known = new Set([...builtinModules, ...Object.keys(dependencies), ...optional]);
  const dist = join(PROJECT, 'dist');
  const files = readdirSync(dist, { recursive: true, encoding: 'utf8' });
  const missing = files
    .filter((name) => name.endsWith('.js') && !name.startsWith('bench/'))
    .flatMap((name) => {
      const text = readFileSync(join(dist, name), 'utf8');
      return [...text.matchAll(/\brequire\("((?:@[^/"]+\/)?[^./"][^/"]*)/g)]
        .map(([, wanted = '']) => wanted)
        .filter((wanted) => !wanted.startsWith('node:') && !known.has(wanted))
        .map((wanted) => `${name} asks for ${wanted}`);
    });
  t.strictSame(missing, []);
  t.ok(files.length > 500, `${files.length} files`);
  t.end();
});

t.test('npx keelson up works in an empty folder', { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-pack-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  // Without scripts: the build is there, and building again would pull it from under other tests.
  const pack = ['pack', '--ignore-scripts', '--json', '--pack-destination', folder];
  const packed = await run('npm', [...pack, PROJECT], { ms: 120_000 });
  t.equal(packed.exitCode, 0, packed.stderr);
  const [{ filename, files }] = JSON.parse(packed.stdout) as [Packed];
  const paths = files.map(({ path }) => path);
  t.ok(paths.includes('dist/api/resources.json') && paths.includes('LICENSE'));
  t.strictSame(
    paths.filter((path) => NOT_SHIPPED.test(path)),
    [],
    'no tests ship',
  );
  const install = ['install', '--no-audit', '--prefix', folder, join(folder, filename)];
  const installed = await run('npm', install, { ms: 180_000 });
  t.equal(installed.exitCode, 0, installed.stderr);
  const command = join(folder, 'node_modules', '.bin', 'keelson');
  t.equal((await watchDemo(command)).exitCode, 0, 'the demo works from the package too');
  const dataDir = join(folder, '.keelson');
  const cluster = await ProcessCluster.start(['--replicas', '1'], { dataDir, command });
  t.teardown(() => cluster.destroy());
  t.match(await cluster.kubectl().ok(['get', 'ns', '-o', 'name']), 'namespace/default');
});

/** What `npm pack --json` says. */
interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}
