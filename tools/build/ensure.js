// Installs and builds whatever is missing or stale, and says so. This script runs before anything
// is installed, so it is plain JavaScript without dependencies. With `--no-bundles` it passes that
// flag to the build.
const { spawnSync } = require('node:child_process');
const { existsSync, readdirSync, readFileSync, statSync } = require('node:fs');
const { join } = require('node:path');

const SETTINGS = ['package.json', 'package-lock.json', 'tsconfig.json'];
/** What a build or a test writes among the sources. */
const OUTPUT = ['generated', 'failures', 'node_modules'];

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

/** The reason to install, or undefined if the packages are those of the lock file. */
function whyInstall() {
  const record = 'node_modules/.package-lock.json';
  if (!existsSync(record)) return 'node_modules is missing';
  const installed = readJson(record).packages;
  for (const [path, { version, optional }] of Object.entries(
    readJson('package-lock.json').packages,
  )) {
    if (path === '' || (optional && !(path in installed))) continue;
    if (installed[path]?.version !== version) return `${path} is not at version ${version}`;
  }
  return undefined;
}

/** A file or folder at or below `path` that has changed since `sinceMs`. */
function findChange(path, sinceMs) {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status === undefined) return undefined;
  const names = status.isDirectory() ? readdirSync(path) : [];
  for (const name of names.filter((each) => !each.startsWith('.') && !OUTPUT.includes(each))) {
    const change = findChange(`${path}/${name}`, sinceMs);
    if (change !== undefined) return change;
  }
  // Unlike the modification time, this also moves when an older file is put in place.
  return status.ctimeMs >= sinceMs ? path : undefined;
}

/** The reason to build, or undefined. A build that succeeds dates `stamp` with its start. */
function whyBuild(stamp) {
  if (!existsSync('dist')) return 'it is missing';
  if (!existsSync(stamp)) return 'it is incomplete';
  const { mtimeMs } = statSync(stamp);
  for (const path of [...SETTINGS, ...readJson('tsconfig.json').include, 'ui/page']) {
    const change = findChange(path, mtimeMs);
    if (change !== undefined) return `${change} has changed`;
  }
  return undefined;
}

function run(file, args, options) {
  // The output goes to standard error, so that a command's own can be piped.
  const { status, error } = spawnSync(file, args, { stdio: ['ignore', 2, 2], ...options });
  if (error !== undefined) console.error(`Cannot run ${file}: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
}

const flags = process.argv.slice(2);
const hasBundles = !flags.includes('--no-bundles');

const installReason = whyInstall();
if (installReason !== undefined) {
  console.error(`Installing the packages: ${installReason}.`);
  run('npm', ['ci', '--include=dev', '--no-audit'], { shell: process.platform === 'win32' });
}

const buildReason = whyBuild(join('dist', '.stamps', hasBundles ? 'complete' : 'modules'));
if (buildReason !== undefined) {
  console.error(`Building ${hasBundles ? 'dist/' : 'the modules in dist/'}: ${buildReason}.`);
  const build = ['-r', 'ts-node/register', 'tools/build/main.ts', '--no-declarations'];
  run(process.execPath, [...build, ...flags]);
}
