/** The directories of `keelson etcd`: three members after a kill, and otherwise one. */
import { join } from 'node:path';
import { Workspace, type Program } from '../../../launch/workspace';
import { outputOf } from '../../command';
import type { Listing } from '../listing';
import { fill } from '../writes';
import { AS_ROOT, saveBackups } from './backups';
import { listMembers, ROOT, withClient } from './etcd-client';
import { commandOf, writeUntilKill, type Form, type Opening, type Run } from './form';

interface Member {
  readonly name: string;
  /** The client URL. */
  readonly hosts: string;
  readonly peerUrl: string;
}

/** A directory stores its peers' URLs, so these ports are fixed. No other test uses them. */
const MEMBERS = [1, 2, 3].map((number) => ({
  name: `m${number}`,
  hosts: `http://127.0.0.1:${17_310 + number}`,
  peerUrl: `http://127.0.0.1:${17_320 + number}`,
}));

/** `keelson etcd`, with authentication on. */
export const ETCD: Form = {
  name: 'etcd',
  since: '0.4.0',
  endings: ['stopped', 'killed', 'killed-in-delete'],
  write,
  list: (opening) => withMembers(opening, membersOf(opening), listMembers),
};

/** Restores a backup with its history as a single member in `folder`, and lists that. */
export async function listBackup(
  file: string,
  { build, folder }: Pick<Opening, 'build' | 'folder'>,
  member: Member,
): Promise<readonly Listing[]> {
  const flags = [...identityFlags(folder, member, [member]), '--bump-revision=0'];
  await outputOf(commandOf(build), 'snapshot', 'restore', file, ...flags);
  return withMembers({ build, folder }, [member], listMembers);
}

function membersOf({ ending }: Opening): readonly Member[] {
  return ending === 'killed' ? MEMBERS : MEMBERS.slice(0, 1);
}

function write(run: Run): Promise<void> {
  return withMembers(run, membersOf(run), async ([first], programs) => {
    const { hosts } = first as Member;
    await withClient({ hosts }, undefined, (client) => client.enableAuthentication());
    await withClient({ hosts }, ROOT, async (client) => {
      await fill(client, run.ending);
      if (run.ending === 'stopped') {
        const endpoints = `--endpoints=${new URL(hosts).host}`;
        await saveBackups(run, {
          keelson: [endpoints, '--insecure-plaintext', AS_ROOT],
          etcdctl: [endpoints],
        });
      } else {
        await writeUntilKill(client, run);
        await Promise.all(programs.map((program) => program.kill('SIGKILL')));
      }
    });
  });
}

async function withMembers<T>(
  { build, folder }: Pick<Opening, 'build' | 'folder'>,
  members: readonly Member[],
  use: (members: readonly Member[], programs: readonly Program[]) => Promise<T>,
): Promise<T> {
  const workspace = new Workspace('frozen-etcd');
  try {
    const programs = members.map((member) =>
      workspace.run(process.execPath, [
        commandOf(build),
        'etcd',
        ...identityFlags(folder, member, members),
        `--listen-peer-urls=${member.peerUrl}`,
        `--listen-client-urls=${member.hosts}`,
        `--advertise-client-urls=${member.hosts}`,
      ]),
    );
    for (const [index, { hosts }] of members.entries()) {
      await programs[index]?.ready(() => checkHealth(hosts));
    }
    return await use(members, programs);
  } finally {
    await workspace.close('SIGTERM');
  }
}

function identityFlags(folder: string, member: Member, all: readonly Member[]): readonly string[] {
  return [
    `--name=${member.name}`,
    `--data-dir=${join(folder, 'data', member.name)}`,
    `--initial-cluster=${all.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
}

async function checkHealth(url: string): Promise<void> {
  const response = await fetch(`${url}/health`);
  const text = await response.text();
  if (!response.ok) throw new Error(`GET /health returned ${text}`);
}
