/** Saves the backups of a running member, with each command that users have for it. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from '../../command';
import { ROOT } from './etcd-client';
import { commandOf, type Run } from './form';

/** The flags with which each command reaches the member. */
export interface BackupFlags {
  readonly keelson: readonly string[];
  readonly etcdctl: readonly string[];
}

/** The flag of `keelson` and `etcdctl` that logs in as root. */
export const AS_ROOT = `--user=${ROOT.username}:${ROOT.password}`;

/** Writes the files `backups/keelson` and `backups/etcdctl`. */
export async function saveBackups({ build, folder }: Run, flags: BackupFlags): Promise<void> {
  const backups = join(folder, 'backups');
  mkdirSync(backups);
  await outputOf(commandOf(build), 'snapshot', 'save', join(backups, 'keelson'), ...flags.keelson);
  const save = ['snapshot', 'save', join(backups, 'etcdctl'), AS_ROOT, ...flags.etcdctl];
  execFileSync('etcdctl', save, { stdio: 'pipe' });
}
