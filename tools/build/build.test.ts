/** An incremental build never leaves stale output, which tests would run and npm would pack. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { packageRoot } from '../../base/node/package-info';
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
