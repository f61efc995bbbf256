/** An incremental build never leaves stale output, which tests would run and npm would pack. */
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { disableStaleBundles } from './bundle';
import { compileSources } from './compile';
import { runIfChanged } from './steps';

function enterProject(t: Test) {
  t.chdir(
    t.testdir({
      'package-lock.json': '{}',
      'tsconfig.json': '{ "compilerOptions": { "module": "commonjs" } }',
      'a.ts': 'export const a: number = 1;',
      'b.ts': 'export const b: number = 1;',
      dist: { 'stale.js': '' },
    }),
  );
}

t.test('dist follows changed, broken and deleted sources', (t) => {
  enterProject(t);
  compileSources(['a.ts', 'b.ts']);
  t.notOk(existsSync('dist/stale.js'));

  writeFileSync('a.ts', 'export const a: number = 2;');
  writeFileSync('b.ts', 'export const = ;');
  t.throws(() => compileSources(['a.ts', 'b.ts']), /b\.ts\(1,/);
  t.match(readFileSync('dist/a.js', 'utf8'), 'exports.a = 2');

  writeFileSync('a.ts', 'export const a: number = 1;');
  compileSources(['a.ts']);
  t.match(readFileSync('dist/a.js', 'utf8'), 'exports.a = 1', 'reverted after a failed build');
  t.notOk(existsSync('dist/b.js'));
  t.end();
});

t.test('a step runs again only after a change or a failure', (t) => {
  enterProject(t);
  let runs = 0;
  const build = () => runIfChanged('step', ['a.ts'], () => (runs += 1));
  build();
  build();
  t.equal(runs, 1);
  writeFileSync('a.ts', '');
  build();
  t.equal(runs, 2);
  t.throws(() => runIfChanged('step', ['b.ts'], () => readFileSync('missing')));
  build();
  t.equal(runs, 3);
  t.end();
});

t.test('a bundle that a build skips cannot run old code', (t) => {
  const bundle = { 'main.js': 'old' };
  const runtime = { library: { store: { member: {} } } };
  const sources = { 'package-lock.json': '{}', 'tsconfig.json': '{}', 'a.ts': '1' };
  t.chdir(t.testdir({ ...sources, dist: { bin: bundle, runtime } }));
  let builds = 0;
  runIfChanged('bundle', ['a.ts'], () => (builds += 1));
  disableStaleBundles(['a.ts']);
  t.equal(readFileSync('dist/bin/main.js', 'utf8'), 'old');
  writeFileSync('a.ts', '2');
  disableStaleBundles(['a.ts']);
  t.match(spawnSync(process.execPath, ['dist/bin/main.js']).stderr.toString(), 'npm run build');
  writeFileSync('a.ts', '1');
  runIfChanged('bundle', ['a.ts'], () => (builds += 1));
  t.equal(builds, 2, 'it is built again even if the edit was undone');
  t.end();
});

t.test('ensure.js installs and builds only what is missing or stale, and says why', (t) => {
  const lock = (version: string) =>
    JSON.stringify({ packages: { 'node_modules/x': { version }, other: { optional: true } } });
  const stamp = `const fs = require('node:fs');
    if (fs.existsSync('a/broken.ts')) process.exit(3);
    fs.mkdirSync('dist/.stamps', { recursive: true });
    const names = process.argv.includes('--no-bundles') ? ['modules'] : ['modules', 'complete'];
    // The kernel's file times advance in steps of a few milliseconds.
    setTimeout(() => names.forEach((name) => fs.writeFileSync('dist/.stamps/' + name, '')), 30);`;
  const cwd = t.testdir({
    'package-lock.json': lock('1'),
    'tsconfig.json': '{ "include": ["a"] }',
    a: { 'x.ts': '', 'y.ts': '' },
    node_modules: { 'ts-node': { 'register.js': '' } },
    tools: { build: { 'main.ts': stamp } },
    npm: '#!/bin/sh\n/bin/cp package-lock.json node_modules/.package-lock.json',
  });
  t.chdir(cwd);
  chmodSync('npm', 0o755);
  const ensure = (...flags: string[]) => {
    const args = [join(__dirname, 'ensure.js'), ...flags];
    const { status, stderr } = spawnSync(process.execPath, args, { env: { PATH: cwd } });
    return `${status} ${stderr
      .toString()
      .replace(/^\(.*\n/gm, '')
      .trim()}`;
  };
  t.match(ensure(), /^0 Installing .*node_modules is missing.\nBuilding dist.: it is missing.$/);
  t.equal(ensure(), '0 ');
  writeFileSync('a/x.ts', 'edited');
  t.equal(ensure('--no-bundles'), '0 Building the modules in dist/: a/x.ts has changed.');
  t.equal(ensure('--no-bundles'), '0 ');
  t.equal(ensure(), '0 Building dist/: a/x.ts has changed.');
  rmSync('a/y.ts');
  t.equal(ensure(), '0 Building dist/: a has changed.');
  writeFileSync('package-lock.json', lock('2'));
  t.match(ensure(), /^0 Installing the packages: node_modules.x is not at version 2.\nBuilding/);
  writeFileSync('a/broken.ts', '');
  t.match([ensure(), ensure()], [/^3 Building/, /^3 Building/], 'a failed build is repeated');
  t.end();
});

// What the package ships of the inspection page.

const read = (name: string) => readFileSync(join(packageRoot(), 'dist/ui', name), 'utf8');

t.test('the page is under 200 kB gzipped', (t) => {
  const sizes = ['index.html', 'app.js', 'app.css'].map((name) => gzipSync(read(name)).length);
  const total = sizes.reduce((sum, size) => sum + size);
  t.ok(total < 200_000, `${total} bytes`);
  t.end();
});

t.test('each bundled library has its licence notice', (t) => {
  const notices = read('licenses.txt')
    .split(/^-{72}\n/m)
    .slice(1);
  t.same(
    notices.map((notice) => notice.split(' ')[0]),
    ['diff', 'js-yaml', 'preact', 'uplot'],
  );
  for (const notice of notices) t.match(notice, /Copyright/);
  t.end();
});
