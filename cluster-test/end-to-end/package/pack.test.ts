/** What `npm pack` puts into the package: all that the product loads, and no tests or tools. */
import { existsSync, readFileSync } from 'node:fs';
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

/** The inspection page has no source map that would name its packages. */
const PAGE_PACKAGES = ['diff', 'js-yaml', 'preact', 'uplot'];
const DESCRIPTIONS_PACKAGE = '@kubernetes/client-node';

interface Manifest {
  name: string;
  version: string;
  dependencies?: object;
  optionalDependencies?: object;
}

interface Sbom {
  bomFormat: string;
  metadata: { component: Manifest };
  components: (Manifest & {
    'bom-ref': string;
    purl: string;
    scope: string;
    properties: { name: string }[];
  })[];
  dependencies: { ref: string; dependsOn: string[] }[];
}

const root = packageRoot();
npm(root, 'run', 'prepack');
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
    'dist/setup/machines/keelson.service',
    'dist/cluster-test/fault-injection/power/worker.js',
    'dist/cluster-test/fault-injection/harness/member-hook.js',
    'dist/testing/worker/entry.js',
    'dist/ui/index.html',
    'monitoring/alerts.yaml',
    'monitoring/dashboard.json',
    'monitoring/prometheus.yaml',
    'LICENSE',
    'sbom.cdx.json',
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

const sbom = JSON.parse(read('sbom.cdx.json')) as Sbom;
const idOf = ({ name, version }: Manifest) => `${name}@${version}`;
const manifestIn = (folder: string) => JSON.parse(read(join(folder, 'package.json'))) as Manifest;
const NATIVE_LIBRARIES = ['leveldb@1.20', 'snappy@1.1.4'];
const isBundled = ({ properties }: Sbom['components'][number]) =>
  properties.some(({ name }) => name === 'cdx:npm:package:bundled');

/** The folders of the packages whose code is in the packed files, according to the source maps. */
function bundledFolders(): string[] {
  const maps = paths.map((path) => `${path}.map`).filter((path) => existsSync(join(root, path)));
  const sources = maps.flatMap((path) => (JSON.parse(read(path)) as { sources: string[] }).sources);
  return sources.flatMap((path) => /(node_modules\/(@[^/]+\/)?[^/]+\/)+/.exec(path)?.[0] ?? []);
}

/** The packages that `dependencies` leads to, with the optional ones of every platform. */
function installedPackages(): string[] {
  const lock = JSON.parse(read('package-lock.json')) as { packages: Record<string, Manifest> };
  const found = new Map([['', manifestIn('.')]]);
  // The loop also visits what it adds.
  for (const [folder, { dependencies, optionalDependencies }] of found) {
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
      const path = createRequire(join(root, folder, 'package.json'))
        .resolve.paths(`${name}/`)!
        .map((place) => relative(root, join(place, name)))
        .find((each) => each in lock.packages)!;
      found.set(path, { ...lock.packages[path]!, name });
    }
  }
  return [...found.values()].slice(1).map(idOf);
}

t.test('the SBOM marks as bundled exactly the packages that are in the packed files', (t) => {
  const others = [...PAGE_PACKAGES, DESCRIPTIONS_PACKAGE].map((name) => `node_modules/${name}`);
  const expected = [...new Set([...bundledFolders(), ...others])].map(manifestIn).map(idOf);
  const bundled = sbom.components.filter(isBundled);
  t.strictSame(bundled.map(idOf).sort(), [...new Set(expected)].sort());
  t.strictSame([...new Set(bundled.map(({ scope }) => scope))], ['required']);
  t.end();
});

t.test('the SBOM has the installed packages, and none that only development needs', (t) => {
  const bundled = sbom.components.filter(isBundled).map(idOf);
  const expected = new Set([...installedPackages(), ...bundled, ...NATIVE_LIBRARIES]);
  t.strictSame(sbom.components.map(idOf).sort(), [...expected].sort());
  t.notMatch(read('sbom.cdx.json'), 'cdx:npm:package:development');
  t.end();
});

t.test('the SBOM lists LevelDB and Snappy below classic-level', (t) => {
  const host = idOf(manifestIn('node_modules/classic-level'));
  const { dependsOn } = sbom.dependencies.find(({ ref }) => ref === host)!;
  const native = sbom.components.filter(
    (each) => dependsOn.includes(each['bom-ref']) && !each.purl.startsWith('pkg:npm/'),
  );
  t.strictSame(native.map(idOf), NATIVE_LIBRARIES);
  t.strictSame(
    native.map(({ purl }) => purl),
    ['pkg:github/google/leveldb@v1.20', 'pkg:github/google/snappy@1.1.4'],
  );
  t.end();
});

t.test('the SBOM describes this package, and names no folder or registry', (t) => {
  t.equal(sbom.bomFormat, 'CycloneDX');
  t.equal(idOf(sbom.metadata.component), idOf(manifestIn('.')));
  const reached = new Set([idOf(sbom.metadata.component)]);
  for (const ref of reached) {
    for (const next of sbom.dependencies.find((each) => each.ref === ref)!.dependsOn) {
      reached.add(next);
    }
  }
  t.strictSame([...reached].slice(1).sort(), sbom.components.map((each) => each['bom-ref']).sort());
  const text = read('sbom.cdx.json');
  t.strictSame(text.match(/\w+:\/\/[^/"]*/g), ['http://cyclonedx.org']);
  t.notMatch(text, /"\/|node_modules|file:/);
  t.end();
});
