/**
 * Bundles the `keelson` command, the worker threads and the in-memory store, each into one
 * file. They would spend most of their start opening hundreds of modules. The modules stay in
 * `dist/` for tests, and for programs that import the package.
 */
import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';

/**
 * By the name of their bundle in `dist`. From the sources, unlike from CommonJS, esbuild can
 * put all modules in one scope, and drop unused ones (`sideEffects` in package.json).
 */
const ENTRY_POINTS = {
  'bin/main': 'cli/main.ts',
  'bin/worker': 'testing/worker/main.ts',
  // In place of the compiled modules.
  'base/esm/html-tokenizer': 'base/esm/html-tokenizer.ts',
  'base/esm/jose': 'base/esm/jose.ts',
  'base/esm/salsa': 'base/esm/salsa.ts',
  'runtime/library/store/open-in-memory': 'runtime/library/store/open-in-memory.ts',
  'runtime/library/store/member/worker': 'runtime/library/store/member/worker.ts',
};

/** Packages with native code, which cannot be bundled. */
const EXTERNAL_PACKAGES = [
  'classic-level',
  'fs-native-extensions',
  '@node-rs/bcrypt',
  '@node-rs/crc32',
];

/** Writes the bundles, and beside them the licences of the packages in them. */
export function bundleCommand(): void {
  const { metafile } = buildSync({
    entryPoints: ENTRY_POINTS,
    outdir: 'dist',
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    external: EXTERNAL_PACKAGES,
    legalComments: 'none',
    logLevel: 'warning',
    metafile: true,
  });
  for (const bundle of Object.keys(metafile.outputs)) {
    writeFileSync(bundle, toAscii(readFileSync(bundle, 'utf8')));
  }
  writeFileSync('dist/bin/licenses.txt', licenseText(Object.keys(metafile.inputs)));
  chmodSync('dist/bin/keelson.js', 0o755);
}

/**
 * esbuild leaves non-ASCII characters in comments and regular expressions. A single one makes V8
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
