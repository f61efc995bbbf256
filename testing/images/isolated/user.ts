/**
 * The user of a container. Without `real-users.ts`, its user namespace has one user and one group,
 * which stand for the caller's. All files then seem to be its own, and its id is fixed. Pure.
 */
import type { ContainerSecurity } from '../../../workloads';
import type { Ownership } from '../archive/file-tree';

/** Who runs a container. */
export interface User {
  readonly uid: number;
  readonly gid: number;
  /** All that it would have in a cluster. They decide which of the image's files it may use. */
  readonly groups: readonly number[];
  /** Undefined for a user who is not in /etc/passwd. */
  readonly home: string | undefined;
  /** Without `CAP_`. On a cluster, only root has any. */
  readonly capabilities: readonly string[];
}

/** The texts of /etc/passwd and /etc/group. */
export type Accounts = Readonly<Record<'passwd' | 'group', string>>;

/** `named` is the image's `USER[:GROUP]`. Throws for a name that the image does not have. */
export function userOf(named: string, accounts: Accounts, security: ContainerSecurity): User {
  const { runAsUser, runAsGroup, groups = [], capabilities = [] } = security;
  const [user = '', group = ''] = String(runAsUser ?? named).split(':');
  const users = rowsOf(accounts.passwd);
  const allGroups = rowsOf(accounts.group);
  const uid = idOf(user || '0', users, 'passwd');
  const [name, , , ownGroup = '0', , home] = users.find(([, , id]) => id === String(uid)) ?? [];
  const gid = runAsGroup ?? idOf(group || ownGroup, allGroups, 'group');
  const joined = allGroups.filter((row) => row[3]?.split(',').some((each) => each === name));
  return {
    uid,
    gid,
    groups: [
      gid,
      ...groups,
      ...(security.hasStrictGroups ? [] : joined.map(([, , id]) => Number(id))),
    ],
    home,
    capabilities: uid === 0 ? capabilities : [],
  };
}

/** The three bits of a mode that apply to the user. */
export function accessOf(
  user: User,
  { mode, uid, gid }: Omit<Ownership, 'path' | 'isFolder'>,
): number {
  if (user.capabilities.includes('DAC_OVERRIDE')) return 0o7;
  if (uid === user.uid) return (mode >> 6) & 0o7;
  return (user.groups.includes(gid) ? mode >> 3 : mode) & 0o7;
}

function rowsOf(text: string): readonly string[][] {
  return text.split('\n').map((line) => line.trim().split(':'));
}

function idOf(name: string, rows: readonly string[][], file: keyof Accounts): number {
  const id = /^\d+$/.test(name) ? name : rows.find(([each]) => each === name)?.[2];
  if (id === undefined) throw new Error(`The image's /etc/${file} has no entry for "${name}".`);
  return Number(id);
}
