/**
 * The users of the differential test: root, and two whose permissions change. Permissions are drawn
 * from a few ranges with distinct start keys, because etcd adds a second permission instead of
 * updating the first when two share a start key.
 */
import type { Random } from '../../../base/ports/random';
import type { Json } from '../../../store/etcd/proto';
import type { AuthStep, KeysStep, OperationStep } from './step';

/** The users with limited permissions. */
export const USERS = ['eve', 'adam'] as const;
const ROLES = ['r1', 'r2', 'r3'] as const;
const KINDS = ['READ', 'WRITE', 'READWRITE'] as const;
const RANGES: readonly KeysStep[] = [
  { from: 'a' },
  { from: 'a\0', to: 'b' },
  { from: 'aa', to: 'c' },
  { from: 'b', to: 'c\xff' },
  { from: 'c', to: '' },
  { from: '\0', to: 'b' },
  { from: '\xff' },
];
/** The key of the always-false comparison. Every user may read it. */
export const COMMON_KEY = '\x01';

/** The users and roles to create before authentication is first enabled. */
export const SET_UP: readonly AuthStep[] = [
  auth('roleAdd', { name: 'all' }),
  grant('all', 'READ', { from: COMMON_KEY }),
  ...['root', ...USERS].flatMap((name) => [
    auth('userAdd', { name, password: passwordOf(name) }),
    auth('userGrantRole', { user: name, role: name === 'root' ? 'root' : 'all' }),
  ]),
  ...ROLES.map((name) => auth('roleAdd', { name })),
  grant('r1', 'READWRITE', { from: 'a\0', to: 'b' }),
  grant('r2', 'READ', { from: 'c', to: '' }),
  ...USERS.map((user) => auth('userGrantRole', { user, role: 'r1' })),
];

/** The password of a user. */
export function passwordOf(name: string): string {
  return `password of ${name}`;
}

/** Draws a user or role request; some are invalid. */
export function drawAuth(random: Random): AuthStep {
  const user = random.pick(USERS);
  const role = random.pick([...ROLES, 'none']);
  const keys = random.pick(RANGES);
  return random.pick<() => AuthStep>([
    () => grant(role, random.pick(KINDS), keys),
    () => grant(role, random.pick(KINDS), keys),
    () => auth('roleRevokePermission', { role, ...toJson(keys) }),
    () => auth('userGrantRole', { user, role }),
    () => auth('userGrantRole', { user, role }),
    () => auth('userRevokeRole', { name: user, role }),
    () => auth('userGet', { name: user }),
    () => auth('roleGet', { role }),
    () => auth(random.pick(['userList', 'roleList']), {}),
    () => auth(random.pick(['roleAdd', 'roleDelete']), { name: role, role }),
  ])();
}

/** Whether an operation has an empty key range, for which permissions are meaningless. */
export function hasEmptyRange(step: OperationStep): boolean {
  if (step.do === 'txn') {
    const { compare, success, failure } = step;
    return (
      compare.some(({ keys }) => isEmpty(keys)) || [...success, ...failure].some(hasEmptyRange)
    );
  }
  return step.do !== 'put' && isEmpty(step.keys);
}

function isEmpty({ from, to }: KeysStep): boolean {
  return to !== undefined && to !== '' && to <= from;
}

function auth(method: AuthStep['method'], request: Json): AuthStep {
  return { do: 'auth', method, request };
}

function grant(name: string, permType: (typeof KINDS)[number], keys: KeysStep): AuthStep {
  return auth('roleGrantPermission', { name, perm: { permType, ...toJson(keys) } });
}

function toJson({ from, to }: KeysStep): Json {
  const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');
  if (to === undefined) return { key: base64(from) };
  return { key: base64(from), range_end: base64(to === '' ? '\0' : to) };
}
