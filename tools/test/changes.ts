/** Which files have changed: since a commit, or while the runner waits. */
import { spawnSync } from 'node:child_process';
import { setMaxListeners } from 'node:events';
import { existsSync, watch } from 'node:fs';
import { dirname } from 'node:path';
import { filesBelow, listSources } from '../build/sources';
import { UsageError } from './select';

/** What builds, tests and editors write beside the sources. */
const NOT_SOURCE = /^(\.|\d+$)|~$|^(dist|generated|failures|node_modules)$/;

/** The output of a git command, or undefined if it fails. */
export function git(...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8', maxBuffer: Infinity });
  return status === 0 ? stdout : undefined;
}

/**
 * The files that differ from the last commit in common with `base`, uncommitted and new ones
 * included. The default base is `origin/main`, or `main` in a repository without that branch.
 */
export function changedFiles(base: string | undefined): readonly string[] {
  const names = base === undefined ? ['origin/main', 'main'] : [base];
  const common = names.map((name) => git('merge-base', '--', 'HEAD', name)).find(Boolean);
  if (common === undefined) {
    throw new UsageError(`git finds no commit in common with ${names.join(' or ')}: use --since`);
  }
  const lists = [
    git('diff', '-z', '--name-only', '--no-renames', common.trim()),
    git('ls-files', '-z', '--others', '--exclude-standard'),
  ];
  if (lists.includes(undefined)) throw new Error('git cannot list the changed files');
  return lists.flatMap((list) => list?.split('\0') ?? []).filter((path) => path !== '');
}

/** A signal that is aborted at the next change of a source file or page. */
export function nextChange(): AbortSignal {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  const others = ['docs', 'ui/page'].filter((folder) => existsSync(folder)).flatMap(filesBelow);
  // On Linux, a recursive watch of Node.js 26.1 still loses a file that an editor has replaced.
  const folders = new Set(['.', ...[...listSources(), ...others].map((path) => dirname(path))]);
  for (const folder of folders) {
    if (folder.endsWith('/generated')) continue;
    try {
      watch(folder, { signal: controller.signal }, (_event, name) => {
        if (!NOT_SOURCE.test(name ?? '')) controller.abort();
      });
    } catch (error) {
      // A folder that has just been removed is a change too.
      if (existsSync(folder)) throw error;
      controller.abort();
    }
  }
  return controller.signal;
}
