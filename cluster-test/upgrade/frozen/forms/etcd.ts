/** The directories of `keelson etcd`: three members after a kill, and otherwise one. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Program } from '../../../launch/workspace';
import { outputOf } from '../../command';
import type { Listing } from '../listing';
import { fill, TTL_SECONDS } from '../writes';
import { AS_ROOT, saveBackups } from './backups';
import { listMembers, ROOT, withClient } from './etcd-client';
import { MEMBERS, restoreMembers, withMembers, type Member, type Place } from './etcd-members';
import { commandOf, writeUntilKill, type Form, type Opening, type Run } from './form';

const [FIRST] = MEMBERS;
const ENDPOINTS = `--endpoints=${new URL(FIRST.hosts).host}`;
const SAVE_FLAGS = [ENDPOINTS, '--insecure-plaintext', AS_ROOT];

/** `keelson etcd`, with authentication on. */
export const ETCD: Form = {
  name: 'etcd',
  since: '0.4.0',
  endings: ['stopped', 'killed', 'killed-in-delete'],
  write: (run) =>
    withMembers(run, membersOf(run), async (_, programs) => {
      await withClient(FIRST, undefined, (client) => client.enableAuthentication());
      await write(run, programs);
    }),
  list,
};

/**
 * A cluster after a restore, which has raised the revision. A single member gets that revision from
 * the restore. Three get it from their first leader, so a kill leaves that entry in their logs.
 */
export const RESTORED: Form = {
  name: 'restored',
  since: '0.10.0',
  endings: ['stopped', 'killed'],
  async write(run) {
    await withBackupOfUsers(run, (file) => restoreMembers(file, run, membersOf(run)));
    await withMembers(run, membersOf(run), (_, programs) => write(run, programs));
  },
  list,
};

/** Runs `use` on the backup of a temporary member, with keys, leases and authentication. */
export async function withBackupOfUsers(
  { build, folder: parent }: Place,
  use: (file: string) => Promise<unknown>,
): Promise<void> {
  const folder = join(parent, 'source');
  const file = join(folder, 'backup');
  await withMembers({ build, folder }, [FIRST], async () => {
    await withClient(FIRST, undefined, async (client) => {
      await client.put('/restored/plain', 'from the backup');
      await client.put('/restored/leased', 'from the backup', await client.grant(TTL_SECONDS));
      await client.enableAuthentication();
    });
    await outputOf(commandOf(build), 'snapshot', 'save', file, ...SAVE_FLAGS);
  });
  await use(file).finally(() => rmSync(folder, { recursive: true }));
}

/** Restores a backup with its history as a single member in `folder`, and lists that. */
export async function listBackup(
  file: string,
  place: Place,
  member: Member,
): Promise<readonly Listing[]> {
  await restoreMembers(file, place, [member], '--bump-revision=0');
  return withMembers(place, [member], listMembers);
}

function membersOf({ ending }: Opening): readonly Member[] {
  return ending === 'killed' ? MEMBERS : [FIRST];
}

function list(opening: Opening): Promise<readonly Listing[]> {
  return withMembers(opening, membersOf(opening), listMembers);
}

function write(run: Run, programs: readonly Program[]): Promise<void> {
  return withClient(FIRST, ROOT, async (client) => {
    await fill(client, run.ending);
    if (run.ending === 'stopped') {
      await saveBackups(run, { keelson: SAVE_FLAGS, etcdctl: [ENDPOINTS] });
    } else {
      await writeUntilKill(client, run);
      await Promise.all(programs.map((program) => program.kill('SIGKILL')));
    }
  });
}
