/** Keeps a data directory, with its private keys, out of version control. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { writePrivateFile, type ClusterFile, type DataPaths } from './data-directory';

const OWN_ENTRY = /^(pki|logs|lock|kubeconfig|removed-.+|(cluster|up|keelson-settings)\.json.*)$/;
const LEFTOVER = /\.keelson-\d+\.tmp$|^\.keelson-unfinished$/;

/** What is hidden beside a user's files, with the members that may be added later. */
const PRIVATE_ENTRIES = [
  'pki',
  'logs',
  'lock',
  'kubeconfig',
  'removed-*',
  'replica-*',
  'cluster.json*',
  'up.json*',
  '*.keelson-*.tmp',
];

/** Writes `.gitignore`, unless there is one. It hides no file of a user (`--data-dir .`). */
export function ensureGitIgnore(
  { root, monitoring }: DataPaths,
  { members }: Pick<ClusterFile, 'members'>,
): void {
  const isOwn = (entry: string): boolean =>
    OWN_ENTRY.test(entry) ||
    entry === basename(monitoring) ||
    LEFTOVER.test(entry) ||
    members.some(({ name }) => name === entry);
  const entries = readdirSync(root);
  if (entries.includes('.gitignore')) return;
  const named = [...PRIVATE_ENTRIES, ...members.map(({ name }) => name)];
  const patterns = entries.every(isOwn) ? ['*'] : named.map((name) => `/${name}`);
  writePrivateFile(join(root, '.gitignore'), `${patterns.join('\n')}\n`);
}
