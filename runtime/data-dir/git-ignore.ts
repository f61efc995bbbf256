/** Keeps a data directory, with its private keys, out of version control. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterFile, DataPaths } from './data-directory';

const OWN_ENTRY = /^(pki|logs|lock|kubeconfig|removed-.+|(cluster|up)\.json.*)$/;

/** Writes `.gitignore`, unless there is one or it would hide a user's files (`--data-dir .`). */
export function ensureGitIgnore(
  { root }: DataPaths,
  { members }: Pick<ClusterFile, 'members'>,
): void {
  const isOwn = (entry: string): boolean =>
    OWN_ENTRY.test(entry) || members.some(({ name }) => name === entry);
  if (readdirSync(root).every(isOwn)) writeFileSync(join(root, '.gitignore'), '*\n');
}
