/** What `npm pack` puts into the package: all that the product loads, and no tests or tools. */
import { readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { join, relative } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { npm } from '../../launch/fixtures/cache';

/** The part of `cluster-test` that ships: what `keelson cluster-test` and `keelson demo` run on. */
const SHIPPED = 'fault-injection';
const NOT_SHIPPED = new RegExp(
  `^dist/.+(test-support|conformance|\\.test\\.)|^dist/(\\.|bench|cli|tools|cluster-test/(?!(${SHIPPED})/))`,
);
/** `ws` works without these. */
const OPTIONAL_PACKAGES = ['bufferutil', 'utf-8-validate'];

const root = packageRoot();
const listing = npm(root, 'pack', '--dry-run', '--json', '--ignore-scripts');
const [{ files }] = JSON.parse(listing) as [{ files: { path: string }[] }];
const paths = files.map(({ path }) => path);

/** A bundle may continue a string on the next line. */
const read = (path: string) => readFileSync(join(root, path), 'utf8').replaceAll('\\\n', '');

const { dependencies } = JSON.parse(read('package.json')) as { dependencies: object };
const packages = [...Object.keys(dependencies), ...OPTIONAL_PACKAGES];
const isInstalled = (specifier: string) =>
  isBuiltin(specifier) || packages.some((name) => `${specifier}/`.startsWith(`${name}/`));

t.test('the package has the command, the API tables and the licence, and no tests', (t) => {
  for (const path of [
    'dist/bin/main.js',
    'dist/bin/licenses.txt',
    'dist/testing/index.js',
    'dist/api/resources.json',
    'dist/runtime/cluster/machines/keelson.service',
    'dist/cluster-test/fault-injection/power/worker.js',
    'dist/testing/worker/entry.js',
    'dist/ui/index.html',
    'LICENSE',
  ]) {
    t.ok(paths.includes(path), path);
  }
  t.strictSame(
    paths.filter((path) => NOT_SHIPPED.test(path)),
    [],
  );
  t.end();
});

t.test('the package has the examples, without what installing them leaves behind', (t) => {
  const examples = paths.filter((path) => path.startsWith('examples/'));
  for (const path of ['README.md', 'package.json', 'operator/operator.test.mjs']) {
    t.ok(examples.includes(`examples/${path}`), path);
  }
  t.strictSame(
    examples.filter((path) => /node_modules|package-lock|\.tgz$/.test(path)),
    [],
  );
  t.end();
});

t.test('the package requires only its own files and its dependencies', (t) => {
  const isAvailable = (specifier: string, from: string) =>
    specifier.startsWith('.')
      ? paths.includes(relative(root, createRequire(join(root, from)).resolve(specifier)))
      : isInstalled(specifier);

  const modules = paths.filter((path) => path.endsWith('.js'));
  const missing = modules.flatMap((path) =>
    [...read(path).matchAll(/\b(?:require|import|requireNative\)?)\(\s*["']([^"']+)/g)]
      .map((match) => match[1]!)
      .filter((specifier) => !isAvailable(specifier, path))
      .map((specifier) => `${path} requires ${specifier}`),
  );
  t.strictSame(missing, []);
  t.ok(modules.length > 500, `${modules.length} modules`);
  t.end();
});

t.test('its declarations import no package that is not a dependency', (t) => {
  const missing = paths
    .filter((path) => path.endsWith('.d.ts'))
    .flatMap((path) =>
      [...read(path).matchAll(/^(?!\s*\/?\*).*\b(?:from |import[ (])["']([^."'][^"']*)/gm)]
        .filter((match) => !isInstalled(match[1]!))
        .map((match) => `${path} imports ${match[1]!}`),
    );
  t.strictSame(missing, []);
  t.end();
});

t.test('each package in base/bundled has its licence notice', (t) => {
  const bundled = paths
    .filter((path) => /^dist\/base\/bundled\/.*\.js$/.test(path))
    .flatMap((path) => read(`${path}.map`).match(/(?<=node_modules\/)(@[^/]+\/)?[^/]+/g) ?? []);
  const notices = read('dist/bin/licenses.txt');
  t.ok(bundled.includes('prom-client'));
  t.strictSame(
    bundled.filter((name) => !notices.includes(`-\n${name} `)),
    [],
  );
  t.end();
});
