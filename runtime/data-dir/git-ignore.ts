/** Keeps a data directory, with its private keys, out of version control. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { writePrivateFile, type ClusterFile, type DataPaths } from './data-directory';

const OWN_ENTRY = /^(pki|logs|lock|kubeconfig|removed-.+|(cluster|up|keelson-settings)\.json.*)$/;
const LEFTOVER = /\.keelson-\d+\.tmp$|^\.keelson-unfinished$/;

/** Writes `.gitignore`, unless there is one or it would hide a user's files (`--data-dir .`). */
export function ensureGitIgnore(
  { root }: DataPaths,
  { members }: Pick<ClusterFile, 'members'>,
): void {
  const isOwn = (entry: string): boolean =>
    OWN_ENTRY.test(entry) || LEFTOVER.test(entry) || members.some(({ name }) => name === entry);
  if (readdirSync(root).every(isOwn)) writePrivateFile(join(root, '.gitignore'), '*\n');
}
