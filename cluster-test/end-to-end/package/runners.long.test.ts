/**
 * The packed libraries under jest and vitest, as an ES module, in a bundle of esbuild, and as
 * Next.js and Deno use them. Needs the npm registry for the test runners.
 */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { build, buildSync, type BuildOptions, type PluginBuild } from 'esbuild';
import t, { type Test } from 'tap';
import { packageRoot, packageVersion } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { freeMembers, memberOptions } from '../../../runtime/library/store/test-support';
import { openStore } from '../../../runtime/store-entry';
import { npm } from '../../launch/fixtures/cache';
import { installedFixture } from '../../launch/fixtures/install';
import { run } from '../../launch/kubectl';

const REQUIRES = `
  const api = require('keelson'), raft = require('keelson/raft'), store = require('keelson/store');
  const scenario = require('./library-scenario.js');`;
const IMPORTS = `
  import * as api from 'keelson';
  import * as raft from 'keelson/raft';
  import * as store from 'keelson/store';
  import scenario from './library-scenario.js';`;
const TESTS = `
  test('memory', () => scenario.memory(store));
  test('directory', () => scenario.directory(store));
  test('remote', () => scenario.remote(store, process.env.MEMBER));
  test('raft', () => scenario.raft(raft, process.env.FREE));
  test('api', () => scenario.api(api));`;
const BUNDLED = `
  import * as store from 'keelson/store';
  import scenario from './library-scenario.js';
  scenario[process.argv[2]](store, process.env.MEMBER).then(() => console.log('done'), console.error);`;
/** As in docs/store/library.md. */
const BANNER = `import { createRequire } from 'node:module';
  const require = createRequire(import.meta.url), __filename = import.meta.filename, __dirname = import.meta.dirname;`;

const fixture = installedFixture('test-runners');
const root = fs.mkdtempSync(join(tmpdir(), 'keelson-libraries-'));
const app = join(root, 'app');
const env = { MEMBER: '', FREE: '', NO_COLOR: '1' };

function install(): void {
  npm(packageRoot(), 'pack', '--ignore-scripts', '--pack-destination', root);
  const installed = join(app, 'node_modules', 'keelson');
  fs.mkdirSync(installed, { recursive: true });
  const tarball = join(root, `keelson-${packageVersion()}.tgz`);
  execFileSync('tar', ['-xzf', tarball, '-C', installed, '--strip-components=1']);
  const manifest = fs.readFileSync(join(installed, 'package.json'), 'utf8');
  const { dependencies } = JSON.parse(manifest) as { dependencies: object };
  for (const name of [...Object.keys(dependencies), 'vitest']) {
    const link = join(app, 'node_modules', name);
    fs.mkdirSync(dirname(link), { recursive: true });
    fs.symlinkSync(join(name === 'vitest' ? fixture : packageRoot(), 'node_modules', name), link);
  }
}

/** A folder with these files. Only below `app` can it require keelson. */
function project(parent: string, files: Record<string, string>): string {
  const folder = fs.mkdtempSync(join(parent, 'project-'));
  fs.copyFileSync(join(fixture, 'library-scenario.js'), join(folder, 'library-scenario.js'));
  for (const [name, text] of Object.entries({ 'package.json': '{}', ...files })) {
    fs.writeFileSync(join(folder, name), text);
  }
  return folder;
}

async function node(cwd: string, ...args: string[]) {
  const { exitCode, stdout, stderr } = await run(process.execPath, args, { cwd, env, ms: 180_000 });
  return { exitCode, output: stdout + stderr };
}

async function passes(t: Test, files: Record<string, string>, ...args: string[]) {
  const { exitCode, output } = await node(project(app, files), ...args);
  t.equal(exitCode, 0, output);
  t.match(output, /pass 5|5 passed/);
  t.notMatch(output, /open handle|not exit|failed to exit/);
}

t.before(async () => {
  install();
  const members = await freeMembers('a');
  const member = await openStore(memberOptions(root, 'a', members));
  Object.assign(env, { MEMBER: members['a'], FREE: await reserveAddress() });
  t.teardown(async () => {
    await member.close();
    fs.rmSync(root, { recursive: true, force: true });
  });
});

t.test('under jest', (t) => {
  const jest = join(fixture, 'node_modules/jest/bin/jest.js');
  const flags = ['--no-cache', '--transform={}', '--testTimeout=120000', '--detectOpenHandles'];
  return passes(t, { 'a.test.js': REQUIRES + TESTS }, jest, ...flags);
});

for (const pool of ['forks', 'threads']) {
  t.test(`under vitest, in ${pool}`, (t) => {
    const vitest = [join(fixture, 'node_modules/vitest/vitest.mjs'), 'run', '--testTimeout=60000'];
    const files = { 'a.test.mjs': `import { test } from 'vitest';${IMPORTS}${TESTS}` };
    return passes(t, files, ...vitest, `--pool=${pool}`);
  });
}

t.test('as an ES module', (t) => {
  const files = { 'a.mjs': `import { test } from 'node:test';${IMPORTS}${TESTS}` };
  return passes(t, files, '--test-reporter=tap', 'a.mjs');
});

const BUNDLES: Record<string, BuildOptions> = {
  'out.cjs': { format: 'cjs', minify: true },
  'out.mjs': { format: 'esm', banner: { js: BANNER } },
};

for (const [name, options] of Object.entries(BUNDLES)) {
  t.test(`keelson/store in the bundle ${name}`, async (t) => {
    const beside = project(app, { 'main.mjs': BUNDLED });
    const entry = join(beside, 'main.mjs');
    const outfile = join(beside, name);
    const files = { entryPoints: [entry], outfile };
    t.strictSame(buildSync({ ...files, bundle: true, platform: 'node', ...options }).warnings, []);
    const alone = project(root, { [name]: fs.readFileSync(outfile, 'utf8') });
    const done = { exitCode: 0, output: 'done\n' };
    t.strictSame(await node(alone, name, 'memory'), done);
    t.strictSame(await node(alone, name, 'remote'), done);
    t.strictSame(await node(beside, name, 'directory'), done);
    t.match((await node(alone, name, 'directory')).output, /Error: .* Install keelson where/);
  });
}

t.test('a bundle of Next.js names the setting that a directory needs', async (t) => {
  const entryPoints = [join(project(app, { 'main.mjs': BUNDLED }), 'main.mjs')];
  const outfile = join(app, 'next.cjs');
  const define = {
    'process.env.NEXT_RUNTIME': '"nodejs"',
    __dirname: '"/ROOT/node_modules/keelson"',
    __filename: '"/ROOT/node_modules/keelson/a.js"',
  };
  buildSync({ entryPoints, outfile, bundle: true, platform: 'node', define });
  const { output } = await node(app, outfile, 'directory');
  t.match(output, /Error: .* Add serverExternalPackages: \['keelson'\] to next.config.js/);
});

/** The files and packages that a tracer finds: the literals of `require` and `require.resolve`. */
async function trace(entry: string) {
  const setup = (plugin: PluginBuild): void =>
    plugin.onLoad({ filter: /\.js$/ }, ({ path }) => ({
      contents: fs.readFileSync(path, 'utf8').replaceAll('require.resolve(', 'require('),
    }));
  const { metafile } = await build({
    absWorkingDir: app,
    entryPoints: [entry],
    bundle: true,
    platform: 'node',
    packages: 'external',
    write: false,
    metafile: true,
    plugins: [{ name: 'trace', setup }],
  });
  const imports = Object.values(metafile.inputs).flatMap((input) => input.imports);
  const names = new Set(imports.filter((each) => each.external).map(({ path }) => path));
  const packages = [...names].map((name) => join('node_modules', name));
  return { files: Object.keys(metafile.inputs), packages };
}

t.test('the files that a tracer finds can open a directory', async (t) => {
  const { files, packages } = await trace('./node_modules/keelson/dist/runtime/store-entry.js');
  const copy = project(root, { 'main.mjs': BUNDLED });
  for (const file of [...files, 'node_modules/keelson/package.json']) {
    fs.cpSync(join(app, file), join(copy, file));
  }
  const links = packages.flatMap((path) => /^node_modules\/(?:@.+?\/)?[^/]+/.exec(path) ?? []);
  for (const link of new Set(links)) {
    fs.mkdirSync(dirname(join(copy, link)), { recursive: true });
    fs.symlinkSync(join(app, link), join(copy, link));
  }
  const hasAmd = (file: string) => fs.readFileSync(join(app, file), 'utf8').includes('define.amd');
  t.strictSame(files.filter(hasAmd), [], 'webpack finds no AMD module in them');
  t.strictSame(await node(copy, 'main.mjs', 'directory'), { exitCode: 0, output: 'done\n' });
  const lockAddon = packages.find((path) => path.includes(`/${process.platform}-${process.arch}/`));
  t.ok(lockAddon !== undefined && fs.existsSync(join(app, lockAddon)), 'with file locks');
});

t.test('under Deno, a directory is rejected before the addon is called', async (t) => {
  const main = `globalThis.Deno = {};
    require('keelson/store').openStore({ directory: 'data', shared: true })
      .then((store) => store.close(), (error) => console.log(error.message));`;
  const result = await node(project(app, { 'main.js': main }), 'main.js');
  t.match(result, { exitCode: 0, output: /cannot lock a directory under Deno/ });
});
