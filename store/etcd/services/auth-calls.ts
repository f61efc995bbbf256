/** The `Auth` service: users, roles and permissions. */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import {
  ROOT,
  sortedNames,
  passwordForms,
  type AuthChange,
  type Permission as StoredPermission,
  type PermissionKind,
} from '../../auth';
import type { Access } from '../access';
import { GrpcError, onUnary, type Call, type Implementation } from '../grpc';
import { toKeyRange } from './kv-requests';
import { Passwords } from '../../wire';
import { Auth, PERMISSION_TYPES, type Given, type Of, type Permission } from '../proto';
import { refusal } from '../refusals';
import { headerOf, type ServedMember } from '../served-member';

type Header = ReturnType<typeof headerOf>;

const KINDS = new Map<number, PermissionKind>([
  [PERMISSION_TYPES.READ, 'read'],
  [PERMISSION_TYPES.WRITE, 'write'],
  [PERMISSION_TYPES.READWRITE, 'readWrite'],
]);
/** The only auth error of etcd without the `etcdserver: ` prefix. */
const NO_PASSWORD = 'auth: authentication failed, password was given for no password user';
const END_OF_ALL = Uint8Array.of(0);
/** The permission shown for the root role, which has full access without any. */
const EVERYTHING = {
  permType: PERMISSION_TYPES.READWRITE,
  key: EMPTY_BYTES,
  rangeEnd: END_OF_ALL,
};

/** Implements the methods of the `Auth` service. */
export function authCalls(member: ServedMember, access: Access): readonly Implementation[] {
  const passwords = new Passwords(member.credentials);
  return [
    ...switches(member, access),
    onUnary(Auth.authenticate, async ({ name, password }) => {
      const token = await logIn(member, access, passwords, { name, password });
      return { header: headerOf(member), token };
    }),
    ...userCalls(member, access, passwords),
    ...roleCalls(member, access),
  ];
}

function switches(member: ServedMember, access: Access): readonly Implementation[] {
  const change = changer(member, access);
  return [
    onUnary(Auth.authEnable, (_, call) =>
      change(call, { kind: 'enable', tokenSecret: member.credentials.makeSecret() }),
    ),
    onUnary(Auth.authDisable, (_, call) => change(call, { kind: 'disable' })),
    onUnary(Auth.authStatus, async (_, call) => {
      const auth = await access.storeOf(call).authForAll();
      const { isEnabled: enabled, revision: authRevision } = auth;
      return { header: headerOf(member), enabled, authRevision };
    }),
  ];
}

/** Checks the password and issues a token. */
async function logIn(
  { store }: ServedMember,
  { tokens }: Access,
  passwords: Passwords,
  { name, password }: { readonly name: string; readonly password: string },
): Promise<string> {
  await store.currentRevision();
  for (;;) {
    const auth = store.auth();
    if (!auth.isEnabled) throw refusal('authNotEnabled');
    const user = auth.users.get(name);
    if (user === undefined) throw refusal('authFailed');
    if (user.passwordHash === '') throw new GrpcError('unknown', NO_PASSWORD);
    let isRight = false;
    for (const form of passwordForms(name, password)) {
      isRight ||= await passwords.isRight(form, user.passwordHash);
    }
    // The password may have changed during the check (S51).
    const present = store.auth();
    if (present.users.get(name)?.passwordHash !== user.passwordHash) continue;
    if (!isRight) throw refusal('authFailed');
    return tokens.make(present, name);
  }
}

function userCalls(
  member: ServedMember,
  access: Access,
  passwords: Passwords,
): readonly Implementation[] {
  const change = changer(member, access);
  const hash = async (
    call: Call<never>,
    { password, hashedPassword }: { readonly password: string; readonly hashedPassword: string },
  ): Promise<string> => {
    // Authorize first, because hashing is expensive.
    await access.storeOf(call).requireRoot();
    return passwords.hash(password, hashedPassword);
  };
  return [
    onUnary(Auth.userAdd, async (request, call) => {
      const passwordHash = request.options?.noPassword === true ? '' : await hash(call, request);
      return change(call, { kind: 'userAdd', user: request.name, passwordHash });
    }),
    onUnary(Auth.userGet, async ({ name }, call) => {
      const auth = await access
        .storeOf(call)
        .auth(({ isRoot, user }) => isRoot || user.name === name);
      const found = auth.users.get(name);
      if (found === undefined) throw refusal('userNotFound');
      return { header: headerOf(member), roles: found.roles };
    }),
    onUnary(Auth.userList, async (_, call) => {
      const { users } = await access.storeOf(call).auth();
      return { header: headerOf(member), users: sortedNames(users.keys()) };
    }),
    onUnary(Auth.userDelete, ({ name: user }, call) => change(call, { kind: 'userDelete', user })),
    onUnary(Auth.userChangePassword, async (request, call) => {
      const passwordHash = await hash(call, request);
      return change(call, { kind: 'userChangePassword', user: request.name, passwordHash });
    }),
    onUnary(Auth.userGrantRole, ({ user, role }, call) =>
      change(call, { kind: 'userGrantRole', user, role }),
    ),
    onUnary(Auth.userRevokeRole, ({ name: user, role }, call) =>
      change(call, { kind: 'userRevokeRole', user, role }),
    ),
  ];
}

function roleCalls(member: ServedMember, access: Access): readonly Implementation[] {
  const change = changer(member, access);
  return [
    onUnary(Auth.roleAdd, ({ name: role }, call) => change(call, { kind: 'roleAdd', role })),
    onUnary(Auth.roleGet, async ({ role: name }, call) => {
      const auth = await access
        .storeOf(call)
        .auth(({ isRoot, user }) => isRoot || user.roles.includes(name));
      const role = auth.roles.get(name);
      if (role === undefined) throw refusal('roleNotFound');
      const perm = name === ROOT ? [EVERYTHING] : role.permissions.map(toMessage);
      return { header: headerOf(member), perm };
    }),
    onUnary(Auth.roleList, async (_, call) => {
      const { roles } = await access.storeOf(call).auth();
      return { header: headerOf(member), roles: sortedNames(roles.keys()) };
    }),
    onUnary(Auth.roleDelete, ({ role }, call) => change(call, { kind: 'roleDelete', role })),
    onUnary(Auth.roleGrantPermission, async ({ name: role, perm }, call) => {
      if (perm === undefined) throw refusal('permissionNotGiven');
      const permission = fromMessage(perm);
      return change(call, { kind: 'roleGrantPermission', role, permission });
    }),
    onUnary(Auth.roleRevokePermission, ({ role, key, rangeEnd }, call) =>
      change(call, { kind: 'roleRevokePermission', role, range: toKeyRange(key, rangeEnd) }),
    ),
  ];
}

type Changer = (call: Call<never>, change: AuthChange) => Promise<{ readonly header: Header }>;

function changer(member: ServedMember, access: Access): Changer {
  return async (call, change) => {
    const { revision } = await access.storeOf(call).changeAuth(change);
    return { header: headerOf(member, revision) };
  };
}

/** Converts etcd's form of a permission. */
export function fromMessage({ permType, key, rangeEnd }: Of<typeof Permission>): StoredPermission {
  const kind = KINDS.get(permType);
  if (kind === undefined) throw refusal('invalidManagement');
  return { kind, range: toKeyRange(key, rangeEnd) };
}

/** Converts a permission to etcd's form. */
export function toMessage({ kind, range }: StoredPermission): Given<Of<typeof Permission>> {
  const permType = [...KINDS].find(([, each]) => each === kind)?.[0] ?? PERMISSION_TYPES.READ;
  if ('key' in range) return { permType, key: range.key };
  return { permType, key: range.start, rangeEnd: range.end ?? END_OF_ALL };
}
