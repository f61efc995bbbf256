/** Changes to users and roles, by etcd's rules. Pure, so all members get the same result (S2). */
import { assertNever } from '../../base/assert';
import { compareBytes, equalBytes, utf8 } from '../../base/encoding/bytes';
import type { RangeOrKey } from '../key-range';
import type { AuthRefusal } from './auth-refusal';
import { ROOT, type AuthTable, type Permission, type Role, type User } from './auth-table';
import { NameMap } from './name-map';

/** A replicated change to the auth table. */
export type AuthChange =
  /** Requires clients to authenticate from now on. The secret signs their tokens. */
  | { readonly kind: 'enable'; readonly tokenSecret: string }
  | { readonly kind: 'disable' }
  | { readonly kind: 'userAdd'; readonly user: string; readonly passwordHash: string }
  | { readonly kind: 'userDelete'; readonly user: string }
  | { readonly kind: 'userChangePassword'; readonly user: string; readonly passwordHash: string }
  | { readonly kind: 'userGrantRole'; readonly user: string; readonly role: string }
  | { readonly kind: 'userRevokeRole'; readonly user: string; readonly role: string }
  | { readonly kind: 'roleAdd'; readonly role: string }
  | { readonly kind: 'roleDelete'; readonly role: string }
  | {
      readonly kind: 'roleGrantPermission';
      readonly role: string;
      readonly permission: Permission;
    }
  | { readonly kind: 'roleRevokePermission'; readonly role: string; readonly range: RangeOrKey };

/** A change that was accepted, and the store's revision at that time. */
export interface AuthStep {
  readonly change: AuthChange;
  readonly before: AuthTable;
  readonly after: AuthTable;
  readonly revision: number;
}

type UserChange = Extract<AuthChange, { readonly user: string }>;
type RoleChange = Exclude<AuthChange, UserChange | { readonly kind: 'enable' | 'disable' }>;

/** Returns the changed table, or the reason for rejection. A no-op returns the same table. */
export function changeAuth(auth: AuthTable, change: AuthChange): AuthTable | AuthRefusal {
  switch (change.kind) {
    case 'enable': {
      if (auth.isEnabled) return auth;
      const root = auth.users.get(ROOT);
      if (root === undefined) return 'rootUserMissing';
      if (!root.roles.includes(ROOT)) return 'rootRoleMissing';
      // As in etcd, enabling does not increment the auth revision.
      return { ...auth, isEnabled: true, tokenSecret: change.tokenSecret };
    }
    case 'disable':
      return auth.isEnabled ? changed(auth, { isEnabled: false, tokenSecret: '' }) : auth;
    case 'userAdd':
    case 'userDelete':
    case 'userChangePassword':
    case 'userGrantRole':
    case 'userRevokeRole':
      return changeUser(auth, change);
    default:
      return changeRole(auth, change);
  }
}

/** Sorts names by their UTF-8 bytes. */
export function sortedNames(names: Iterable<string>): string[] {
  return [...names].sort((a, b) => compareBytes(utf8(a), utf8(b)));
}

function changeUser(auth: AuthTable, change: UserChange): AuthTable | AuthRefusal {
  const { user: name } = change;
  const user = auth.users.get(name);
  if (change.kind === 'userAdd') {
    if (name === '') return 'userNameEmpty';
    if (user !== undefined) return 'userExists';
    return withUser(auth, { name, passwordHash: change.passwordHash, roles: [] });
  }
  // Root must remain while authentication is enabled, or it could never be disabled.
  const isRoot = auth.isEnabled && name === ROOT;
  if (isRoot && change.kind === 'userDelete') return 'invalidManagement';
  if (isRoot && change.kind === 'userRevokeRole' && change.role === ROOT) {
    return 'invalidManagement';
  }
  if (user === undefined) return 'userNotFound';
  switch (change.kind) {
    case 'userDelete':
      return changed(auth, { users: NameMap.of(auth.users).without(name) });
    case 'userChangePassword': {
      // A user created without a password never gets one.
      const passwordHash = user.passwordHash === '' ? '' : change.passwordHash;
      return withUser(auth, { ...user, passwordHash });
    }
    case 'userGrantRole': {
      const { role } = change;
      // The root role needs no permissions, so it need not exist.
      if (role !== ROOT && !auth.roles.has(role)) return 'roleNotFound';
      if (user.roles.includes(role)) return auth;
      return withUser(auth, { ...user, roles: sortedNames([...user.roles, role]) });
    }
    case 'userRevokeRole':
      if (!user.roles.includes(change.role)) return 'roleNotGranted';
      return withUser(auth, withoutRole(user, change.role));
    default:
      return assertNever(change);
  }
}

function changeRole(auth: AuthTable, change: RoleChange): AuthTable | AuthRefusal {
  const { role: name } = change;
  const role = auth.roles.get(name);
  if (change.kind === 'roleAdd') {
    if (name === '') return 'roleNameEmpty';
    return role === undefined ? withRole(auth, { name, permissions: [] }) : 'roleExists';
  }
  if (change.kind === 'roleDelete' && auth.isEnabled && name === ROOT) return 'invalidManagement';
  if (change.kind === 'roleGrantPermission' && isEmpty(change.permission.range)) {
    return 'invalidManagement';
  }
  if (role === undefined) return 'roleNotFound';
  switch (change.kind) {
    case 'roleDelete': {
      const users = NameMap.of(auth.users);
      const holders = users.holdersOf(name).map((user) => withoutRole(user, name));
      const roles = NameMap.of(auth.roles).without(name);
      return changed(auth, { roles, users: users.with(holders) });
    }
    case 'roleGrantPermission':
      return withRole(auth, { name, permissions: granted(role, change.permission) });
    case 'roleRevokePermission': {
      const permissions = role.permissions.filter(({ range }) => !isSame(range, change.range));
      if (permissions.length === role.permissions.length) return 'permissionNotGranted';
      return withRole(auth, { name, permissions });
    }
    default:
      return assertNever(change);
  }
}

/** A role has one permission per range, so a new grant replaces an earlier one. */
function granted({ permissions }: Role, permission: Permission): readonly Permission[] {
  const at = permissions.findIndex(({ range }) => isSame(range, permission.range));
  if (at >= 0) return permissions.map((each, index) => (index === at ? permission : each));
  return [...permissions, permission].sort((a, b) =>
    compareBytes(firstKey(a.range), firstKey(b.range)),
  );
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((each) => each !== role) };
}

function withUser(auth: AuthTable, user: User): AuthTable {
  return changed(auth, { users: NameMap.of(auth.users).with([user]) });
}

function withRole(auth: AuthTable, role: Role): AuthTable {
  return changed(auth, { roles: NameMap.of(auth.roles).with([role]) });
}

function changed(auth: AuthTable, change: Partial<AuthTable>): AuthTable {
  return { ...auth, ...change, revision: auth.revision + 1 };
}

function firstKey(range: RangeOrKey): Uint8Array {
  return 'key' in range ? range.key : range.start;
}

function isEmpty(range: RangeOrKey): boolean {
  if (firstKey(range).length === 0) return true;
  return !('key' in range) && range.end !== undefined && compareBytes(range.start, range.end) >= 0;
}

function isSame(a: RangeOrKey, b: RangeOrKey): boolean {
  if ('key' in a || 'key' in b) return 'key' in a && 'key' in b && equalBytes(a.key, b.key);
  if (!equalBytes(a.start, b.start)) return false;
  if (a.end === undefined || b.end === undefined) return a.end === b.end;
  return equalBytes(a.end, b.end);
}
