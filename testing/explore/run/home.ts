/** A home folder that keeps a program with a fixed `~/.kube/config` from the user's cluster. */
import { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import type { Testbed } from './testbed';

/** Creates it at the first call. It has links to all of the user's home folder but `.kube`. */
export function homeOf(
  { directory, operatorKubeconfig }: Pick<Testbed, 'directory' | 'operatorKubeconfig'>,
  env: NodeJS.ProcessEnv,
): string {
  const home = join(directory, 'home');
  if (existsSync(home)) return home;
  mkdirSync(join(home, '.kube'), { recursive: true });
  symlinkSync(operatorKubeconfig, join(home, '.kube', 'config'));
  for (const { name, parentPath } of entriesOfHome(env)) {
    if (name !== '.kube') symlinkSync(join(parentPath, name), join(home, name));
  }
  return home;
}

function entriesOfHome(env: NodeJS.ProcessEnv): readonly { name: string; parentPath: string }[] {
  try {
    return readdirSync(resolve(env['HOME'] || homedir()), { withFileTypes: true });
  } catch {
    // The user of a CI container may have none.
    return [];
  }
}
