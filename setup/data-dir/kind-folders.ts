/** Where the clusters of `keelson kind` have their data directories, each named as its context. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

/** Captures the cluster's name. */
export const KIND_CONTEXT = /^kind-([a-z0-9.-]+)$/;

/** The folder of all clusters of this user. */
export function kindRoot(): string {
  return resolve(process.env['XDG_STATE_HOME'] || join(homedir(), '.local/state'), 'keelson/kind');
}

/** Undefined unless such a cluster exists. */
export function folderOfContext(context = ''): string | undefined {
  if (!KIND_CONTEXT.test(context)) return undefined;
  const folder = join(kindRoot(), context);
  return existsSync(folder) ? folder : undefined;
}
