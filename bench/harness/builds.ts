/** Other builds of keelson, for `--beside`. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { packageRoot } from '../../base/node/package-info';
import type { EtcdOptions } from '../../cluster-test/launch/etcd-process';
import { KEELSON } from '../../cluster-test/launch/process-cluster';
import { commitFolder, LAST_RELEASE, releasedCommand } from '../../cluster-test/upgrade/release';

/** A build of keelson, and the path of its `keelson` command. */
export interface Build {
  readonly name: string;
  readonly command: string;
}

/** The build that runs the benchmark. */
export const THIS_BUILD: Build = { name: 'keelson', command: KEELSON };

/** The size of a comparison with etcd, and the other builds in it. */
export interface ClusterRun {
  readonly seconds: number;
  readonly members: number;
  readonly beside: readonly Build[];
}

const COMMAND = 'dist/bin/keelson.js';

/** The other builds, and then this one. */
export function sidesOf(beside: readonly Build[]): readonly Build[] {
  return [...beside, THIS_BUILD];
}

/** Launches a build's `keelson etcd` in place of etcd. */
export function asEtcd(command: string): EtcdOptions {
  return { command: process.execPath, leadingArgs: [command, 'etcd'] };
}

/**
 * Finds the last release and git revisions, which are built on first use, and folders of built
 * checkouts. Prints the first name that is none of these, and then returns undefined.
 */
export function findBuilds(names: readonly string[]): readonly Build[] | undefined {
  const builds: Build[] = [];
  for (const name of names) {
    const command = findCommand(name);
    if (command === undefined) {
      console.error(
        `Invalid --beside ${name}: not ${LAST_RELEASE}, a git revision or a built checkout`,
      );
      return undefined;
    }
    builds.push({ name, command });
  }
  return builds;
}

function findCommand(name: string): string | undefined {
  if (name === LAST_RELEASE) return releasedCommand(LAST_RELEASE);
  if (existsSync(resolve(name, COMMAND))) return resolve(name, COMMAND);
  const args = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`];
  const { status, stdout } = spawnSync('git', args, { cwd: packageRoot(), encoding: 'utf8' });
  return status === 0 ? join(commitFolder(stdout.trim()), COMMAND) : undefined;
}
