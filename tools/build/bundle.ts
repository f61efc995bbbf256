/**
 * Bundles the `keelson` command with the test kit's threads, and the parts of `openStore`. They
 * would spend most of their start opening hundreds of modules. The modules stay in `dist/`
 * for tests, and for programs that import the package.
 */
import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { filesBelow } from './sources';
import { isCurrent, removeStamp, runIfChanged } from './steps';

/**
 * The entry points, by the name of their bundle in `dist`. From the sources, unlike from CommonJS,
 * esbuild can put all modules in one scope, and drop unused ones (`sideEffects` in package.json).
 */
export const PROGRAMS: Readonly<Record<string, string>> = {
  'bin/main': 'bin/programs.ts',
  // In place of the compiled modules.
  'runtime/library/store/open-in-memory': 'runtime/library/store/open-in-memory.ts',
  'runtime/library/store/open-durable': 'runtime/library/store/open-durable.ts',
  'runtime/library/store/member/worker': 'runtime/library/store/member/worker.ts',
};

/** Packages with native code, which cannot be bundled. */
const EXTERNAL_PACKAGES = [
  'classic-level',
  'fs-native-extensions',
  '@node-rs/bcrypt',
  '@node-rs/crc32',
];

/** Writes the programs' bundles, and beside them the licences of the packages in them. */
export function bundleProgramsIfChanged(productSources: readonly string[]): void {
  runIfChanged('bundle', productSources, () => {
    writeFileSync('dist/bin/licenses.txt', licenseText(bundle(PROGRAMS)));
    chmodSync('dist/bin/keelson.js', 0o755);
  });
}

/** Replaces outdated bundles by an error, so that nothing runs old code unnoticed. */
export function disableStaleBundles(productSources: readonly string[]): void {
  if (isCurrent('bundle', productSources)) return;
  removeStamp('bundle');
  for (const name of Object.keys(PROGRAMS)) {
    writeFileSync(`dist/${name}.js`, `throw new Error('This bundle is stale: run npm run build');`);
  }
}

/**
 * Replaces each module of `base/bundled` by a bundle of what it exports. Users then need not
 * install its package, most of whose files would never run.
 */
export function bundlePackages(): void {
  const sources = filesBelow('base/bundled');
  const entries = sources.map((path) => [path.replace(/\.ts$/, ''), path] as const);
  const inputs = [...sources, 'tools/build/bundle.ts'];
  runIfChanged('packages', inputs, () => bundle(Object.fromEntries(entries)));
}

/** Returns the files that went into the bundles. */
function bundle(entryPoints: Readonly<Record<string, string>>): readonly string[] {
  const { metafile } = buildSync({
    entryPoints,
    outdir: 'dist',
    bundle: true,
    platform: 'node',
    // A user's webpack would run a package's AMD branch, which replaces the bundle's exports.
    define: { 'define.amd': 'false' },
    target: 'node26',
    format: 'cjs',
    external: EXTERNAL_PACKAGES,
    // White space is a third of a bundle. Names and short lines stay, for stack traces.
    minifyWhitespace: true,
    lineLimit: 120,
    // For the benchmarks, which count calls by source file. Maps are not shipped.
    sourcemap: 'external',
    sourcesContent: false,
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
  });
  for (const output of Object.keys(metafile.outputs).filter((path) => path.endsWith('.js'))) {
    writeFileSync(output, toAscii(readFileSync(output, 'utf8')));
  }
  // `metafile.inputs` also has the files that were dropped as unused.
  return Object.values(metafile.outputs).flatMap(({ inputs }) =>
    Object.entries(inputs).flatMap(([path, { bytesInOutput }]) => (bytesInOutput > 0 ? path : [])),
  );
}

/**
 * esbuild leaves non-ASCII characters in regular expressions. A single one makes V8
 * hold the source in twice the memory, and costs each process 20 ms.
 */
function toAscii(code: string): string {
  return code.replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** The licences of the packages that a bundle's input files belong to. */
export function licenseText(inputs: readonly string[]): string {
  const packages = inputs.flatMap(
    (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  );
  const licenses = [...new Set(packages)].sort().map(licenseOf);
  return ['The bundles contain code of these packages:\n', ...licenses].join(
    `\n${'-'.repeat(72)}\n`,
  );
}

function licenseOf(directory: string): string {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const manifest = JSON.parse(read('package.json')) as Record<
    'name' | 'version' | 'license',
    string
  >;
  const file = readdirSync(directory).find((each) => /^(licen[cs]e|copying)/i.test(each));
  const text = file === undefined ? '' : `\n\n${read(file).trim()}`;
  return `${manifest.name} ${manifest.version} (${manifest.license})${text}\n`;
}
