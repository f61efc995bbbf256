/** The gate's `npm run lint`: ESLint and Prettier get the files changed since the last release. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { LAST_RELEASE, RELEASES } from '../../../../cluster-test/upgrade/release';
import { changedSince } from '../history';

const SCRIPT = /\.([cm]?[jt]s|tsx)$/;

function passes(command: string, ...args: readonly string[]): boolean {
  return spawnSync(`node_modules/.bin/${command}`, args, { stdio: 'inherit' }).status === 0;
}

const changed = changedSince(RELEASES[LAST_RELEASE])?.filter((file) => existsSync(file));
const files = changed ?? ['.'];
const scripts = changed?.filter((file) => SCRIPT.test(file)) ?? ['.'];
console.error(
  changed === undefined
    ? 'The git history is missing, so lint covers every file.'
    : `ESLint and Prettier leave out all but the ${files.length} files changed since ${LAST_RELEASE}.`,
);
const results = [
  scripts.length === 0 || passes('eslint', '--no-warn-ignored', ...scripts),
  files.length === 0 ||
    passes('prettier', '--check', '--ignore-unknown', '--log-level=warn', ...files),
  passes('knip'),
];
process.exitCode = results.every(Boolean) ? 0 : 1;
