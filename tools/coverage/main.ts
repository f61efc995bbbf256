/**
 * `npm run coverage`: runs `npm test` with the same arguments under V8's coverage, and prints the
 * line coverage of each folder. Code that runs in a bundle, as in a `keelson` process, is not seen.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { filesBelow } from '../build/sources';
import { formatByFolder, type Lines } from './folders';

const REPORT = '.tap/coverage';
const RAW = resolve(REPORT, 'raw');
const FOLDERS = [
  'admin',
  'apiserver',
  'backup',
  'base',
  'cli',
  'raft',
  'runtime',
  'setup',
  'store',
  'supervisor',
  'testing',
  'ui/server',
  'workloads',
];
const NOT_PRODUCT = [
  '**/*.test.js',
  '**/{test-support,generated,conformance}/**',
  '**/{test-support,*conformance}.js',
  'dist/base/bundled/**',
  'dist/runtime/library/store/{open-in-memory,open-durable,member/worker}.js',
];

function runNode(args: readonly string[], env: NodeJS.ProcessEnv = {}): number {
  const options = { stdio: 'inherit', env: { ...process.env, ...env } } as const;
  return spawnSync(process.execPath, args, options).status ?? 1;
}

/** The compiled files that have no code. Nothing loads them, so all their lines would be missed. */
function typeOnlyFiles(): readonly string[] {
  const notCode = /\/\*[^]*?\*\/|\/\/.*|"use strict";|.*"__esModule".*/g;
  return FOLDERS.flatMap((folder) => filesBelow(`dist/${folder}`)).filter(
    (path) => path.endsWith('.js') && readFileSync(path, 'utf8').replace(notCode, '').trim() === '',
  );
}

function report(): number {
  const status = runNode([
    require.resolve('c8/bin/c8.js'),
    'report',
    // Files that no test has loaded count too.
    '--all',
    '--src=dist',
    '--merge-async',
    `--temp-directory=${RAW}`,
    `--reports-dir=${REPORT}`,
    '--reporter=html',
    '--reporter=json-summary',
    ...FOLDERS.map((folder) => `--include=dist/${folder}/**/*.js`),
    ...[...NOT_PRODUCT, ...typeOnlyFiles()].map((pattern) => `--exclude=${pattern}`),
  ]);
  if (status !== 0) return status;
  const text = readFileSync(`${REPORT}/coverage-summary.json`, 'utf8');
  const files = Object.entries(JSON.parse(text) as Record<string, { readonly lines: Lines }>)
    .filter(([path]) => path !== 'total')
    .map(([path, { lines }]) => [relative('.', path), lines] as const);
  console.log(`\n${formatByFolder(new Map(files))}\n\nEach line is in ${REPORT}/index.html.`);
  return 0;
}

rmSync(REPORT, { recursive: true, force: true });
const args = ['dist/tools/test/main.js', ...process.argv.slice(2)];
// V8 counts less precisely in functions from the compile cache.
const testStatus = runNode(args, { KEELSON_TEST_COVERAGE: RAW, NODE_DISABLE_COMPILE_CACHE: '1' });
const reportStatus = existsSync(RAW) ? report() : 0;
// The raw data of all tests takes gigabytes.
rmSync(RAW, { recursive: true, force: true });
process.exitCode = testStatus || reportStatus;
