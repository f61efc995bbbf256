/** Starts and restores the members of `keelson etcd` in a frozen directory. */
import { join } from 'node:path';
import { Workspace, type Program } from '../../../launch/workspace';
import { outputOf } from '../../command';
import { commandOf, type Opening } from './form';

/** A member's name and URLs. */
export interface Member {
  readonly name: string;
  /** The client URL. */
  readonly hosts: string;
  readonly peerUrl: string;
}

/** A build, and the folder that has the members' directories in `data`. */
export type Place = Pick<Opening, 'build' | 'folder'>;

/** A directory stores its peers' URLs, so these ports are fixed. Only one test file uses them. */
export const MEMBERS = [1, 2, 3].map((number) => ({
  name: `m${number}`,
  hosts: `http://127.0.0.1:${17_310 + number}`,
  peerUrl: `http://127.0.0.1:${17_320 + number}`,
})) as [Member, Member, Member];

/** Restores a backup as each of the members. */
export async function restoreMembers(
  file: string,
  { build, folder }: Place,
  members: readonly Member[],
  ...flags: readonly string[]
): Promise<void> {
  for (const member of members) {
    const identity = identityFlags(folder, member, members);
    await outputOf(commandOf(build), 'snapshot', 'restore', file, ...identity, ...flags);
  }
}

/** Runs `use` while the members run. It begins once each of them passes the check at `probe`. */
export async function withMembers<T>(
  { build, folder }: Place,
  members: readonly Member[],
  use: (members: readonly Member[], programs: readonly Program[]) => Promise<T>,
  { flags = [], probe = '/health' }: { flags?: readonly string[]; probe?: string } = {},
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
        ...flags,
      ]),
    );
    for (const [index, { hosts }] of members.entries()) {
      await programs[index]?.ready(() => checkHealth(hosts + probe));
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
  const response = await fetch(url);
  const text = await response.text();
  if (!response.ok) throw new Error(`GET ${url} returned ${text}`);
}
