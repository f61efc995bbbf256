/** Changes to users and roles by etcd's rules, and the permissions that roles give a user. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { RangeOrKey } from '../key-range';
import { authDifferences, RecordWriter } from '../mvcc';
import { changeAuth, EMPTY_AUTH_TABLE, rightsOf, type AuthChange, type AuthTable } from '.';
import type { Rights } from '.';

const key = (name: string): RangeOrKey => ({ key: utf8(name) });
const range = (start: string, end?: string): RangeOrKey => ({
  start: utf8(start),
  end: end === undefined ? undefined : utf8(end),
});
const grant = (role: string, to: RangeOrKey, kind: 'read' | 'write' | 'readWrite'): AuthChange => ({
  kind: 'roleGrantPermission',
  role,
  permission: { kind, range: to },
});

const WITH_ROOT: readonly AuthChange[] = [
  { kind: 'userAdd', user: 'root', passwordHash: 'hash' },
  { kind: 'userGrantRole', user: 'root', role: 'root' },
];
const ON: readonly AuthChange[] = [...WITH_ROOT, { kind: 'enable', tokenSecret: 'secret' }];
const ROLE: readonly AuthChange[] = [{ kind: 'roleAdd', role: 'some' }];
const USER: readonly AuthChange[] = [{ kind: 'userAdd', user: 'eve', passwordHash: 'hash' }];

function after(changes: readonly AuthChange[], from = EMPTY_AUTH_TABLE): AuthTable {
  return changes.reduce((auth, change) => {
    const changed = changeAuth(auth, change);
    if (typeof changed === 'string') throw new Error(`${change.kind} is refused: ${changed}`);
    return changed;
  }, from);
}

t.test('invalid changes are rejected with the right reason', (t) => {
  const cases: readonly (readonly [readonly AuthChange[], AuthChange, reason: string])[] = [
    [[], { kind: 'enable', tokenSecret: '' }, 'rootUserMissing'],
    [WITH_ROOT.slice(0, 1), { kind: 'enable', tokenSecret: '' }, 'rootRoleMissing'],
    [[], { kind: 'userAdd', user: '', passwordHash: '' }, 'userNameEmpty'],
    [USER, USER[0]!, 'userExists'],
    [[], { kind: 'userDelete', user: 'eve' }, 'userNotFound'],
    [[], { kind: 'userChangePassword', user: 'eve', passwordHash: '' }, 'userNotFound'],
    [ROLE, { kind: 'userGrantRole', user: 'eve', role: 'some' }, 'userNotFound'],
    [USER, { kind: 'userGrantRole', user: 'eve', role: 'some' }, 'roleNotFound'],
    [[...USER, ...ROLE], { kind: 'userRevokeRole', user: 'eve', role: 'some' }, 'roleNotGranted'],
    [[], { kind: 'roleAdd', role: '' }, 'roleNameEmpty'],
    [ROLE, ROLE[0]!, 'roleExists'],
    [[], { kind: 'roleDelete', role: 'some' }, 'roleNotFound'],
    [[], grant('some', key('a'), 'read'), 'roleNotFound'],
    [ROLE, grant('some', range('b', 'a'), 'read'), 'invalidManagement'],
    [ROLE, grant('some', key(''), 'read'), 'invalidManagement'],
    [
      [...ROLE, grant('some', range('a', 'b'), 'read')],
      { kind: 'roleRevokePermission', role: 'some', range: key('a') },
      'permissionNotGranted',
    ],
    [ON, { kind: 'userDelete', user: 'root' }, 'invalidManagement'],
    [ON, { kind: 'userRevokeRole', user: 'root', role: 'root' }, 'invalidManagement'],
    [ON, { kind: 'roleDelete', role: 'root' }, 'invalidManagement'],
  ];
  for (const [before, change, reason] of cases) {
    t.equal(changeAuth(after(before), change), reason, `${change.kind}: ${reason}`);
  }
  t.end();
});

t.test('each change increments the auth revision, and a no-op does not', (t) => {
  const on = after(ON);
  t.equal(on.revision, 3, 'switching it on is not counted, as in etcd');
  t.equal(changeAuth(on, ON.at(-1)!), on);
  t.equal(changeAuth(on, WITH_ROOT[1]!), on, 'it has the role already');
  const off = after([{ kind: 'disable' }], on);
  t.match(off, { revision: 4, isEnabled: false, tokenSecret: '' });
  t.equal(changeAuth(off, { kind: 'disable' }), off);
  t.end();
});

t.test(
  'a deleted role is revoked from all users; a passwordless user never gets a password',
  (t) => {
    const auth = after([
      ...ROLE,
      { kind: 'userAdd', user: 'eve', passwordHash: '' },
      { kind: 'userGrantRole', user: 'eve', role: 'some' },
      { kind: 'userChangePassword', user: 'eve', passwordHash: 'hash' },
      { kind: 'roleDelete', role: 'some' },
    ]);
    t.same(auth.users.get('eve'), { name: 'eve', passwordHash: '', roles: [] });
    t.end();
  },
);

t.test('the permissions of all roles combine, and must cover the whole requested range', (t) => {
  const auth = after([
    ...USER,
    ...ROLE,
    { kind: 'roleAdd', role: 'other' },
    { kind: 'userGrantRole', user: 'eve', role: 'some' },
    { kind: 'userGrantRole', user: 'eve', role: 'other' },
    grant('some', key('a'), 'read'),
    grant('some', range('c', 'e'), 'readWrite'),
    grant('other', range('e', 'g'), 'read'),
    grant('other', range('x'), 'read'),
  ]);
  const rights = rightsOf(auth, { user: 'eve', authRevision: auth.revision });
  if (typeof rights === 'string') throw new Error(rights);
  const cases: readonly (readonly [RangeOrKey, mayRead: boolean, mayWrite: boolean])[] = [
    [key('a'), true, false],
    [key('a\0'), false, false],
    [range('a', 'a\0'), true, false],
    [range('a', 'b'), false, false],
    [range('a'), false, false],
    [key('c'), true, true],
    [key('e'), true, false],
    [range('c', 'e'), true, true],
    [range('c', 'g'), true, false],
    [range('c', 'g\0'), false, false],
    [range('b', 'd'), false, false],
    [range('x'), true, false],
    [range('z', 'zz'), true, false],
    [range('w'), false, false],
    [range(''), false, false],
  ];
  for (const [asked, mayRead, mayWrite] of cases) {
    t.same([rights.mayRead(asked), rights.mayWrite(asked)], [mayRead, mayWrite]);
  }
  t.end();
});

t.test('a caller authenticated at an older auth revision is rejected (S51)', (t) => {
  const auth = after(USER);
  t.equal(rightsOf(auth, { user: 'eve', authRevision: auth.revision - 1 }), 'authRevisionOld');
  t.equal(rightsOf(auth, { user: '', authRevision: 0 }), 'userNameEmpty');
  t.equal(rightsOf(auth, { user: 'adam', authRevision: auth.revision }), 'permissionDenied');
  t.end();
});

t.test('root may be deleted only while authentication is off', (t) => {
  const off = after([{ kind: 'roleAdd', role: 'root' }, ...WITH_ROOT]);
  t.same(after([{ kind: 'roleDelete', role: 'root' }], off).users.get('root')?.roles, []);
  t.same(
    after([{ kind: 'userRevokeRole', user: 'root', role: 'root' }], off).users.get('root')?.roles,
    [],
  );
  t.equal(after([{ kind: 'userDelete', user: 'root' }], off).users.size, 0);
  t.end();
});

t.test('a change among 10,000 users looks at those that it changes', (t) => {
  let looks = 0;
  const counting: ProxyHandler<object> = {
    get: (target, name): unknown => {
      looks += 1;
      return Reflect.get(target, name);
    },
  };
  const users = new Map(
    Array.from({ length: 10_000 }, (_, i) => {
      const user = { name: `u${i}`, passwordHash: '', roles: i % 5_000 === 1 ? ['some'] : ['s'] };
      return [user.name, new Proxy<typeof user>(user, counting)];
    }),
  );
  const before = after([...ROLE, ...USER], { ...EMPTY_AUTH_TABLE, users });
  looks = 0;
  const changed = after(
    [
      { kind: 'roleDelete', role: 'some' },
      { kind: 'userDelete', user: 'u7' },
    ],
    before,
  );
  const records = [...authDifferences(new RecordWriter(), before, changed)];
  t.same(
    records
      .slice(1)
      .map((each) => [Buffer.from(each.old!.engineKey.subarray(1)).toString(), !each.new]),
    [
      ['u7', true],
      ['u5001', false],
      ['u1', false],
      ['some', true],
    ],
  );
  t.ok(looks < 100, `${looks} looks`);
  t.same([before.users.get('u1')?.roles, changed.users.get('u1')?.roles], [['some'], []]);
  const again = after([...ROLE, { kind: 'roleDelete', role: 'some' }], changed);
  t.equal([...authDifferences(new RecordWriter(), changed, again)].length, 1, 'it has no holders');
  t.end();
});

t.test('the rights of many holders of a large role share its ranges, and are not all kept', (t) => {
  const permissions = Array.from({ length: 2_000 }, (_, i) => ({
    kind: 'readWrite' as const,
    range: key(`${1_000 + i}`),
  }));
  const names = Array.from({ length: 252 }, (_, i) => `u${i}`);
  const users = new Map(names.map((name) => [name, { name, passwordHash: '', roles: ['large'] }]));
  const auth = {
    ...EMPTY_AUTH_TABLE,
    users,
    roles: new Map([['large', { name: 'large', permissions }]]),
  };
  const rights = (user: string) => rightsOf(auth, { user, authRevision: auth.revision }) as Rights;
  const first = rights('u0');
  t.equal(rights('u1').readable.ranges[0], first.readable.ranges[0]);
  for (const name of names.slice(0, -1)) rights(name);
  t.ok(rights('u0') === first, 'a million ranges are kept');
  rights('u251');
  t.ok(rights('u0') !== first && rights('u0').mayWrite(key('1000')));
  t.end();
});
