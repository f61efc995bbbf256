/** What the package ships of the inspection page. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';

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
