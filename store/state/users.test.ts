/** Authorization at apply, by replicated state alone, including the edge cases (S51). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { AuthChange, Caller } from '../auth';
import type { CommandBody } from '../command';
import type { Operation, Txn } from '../kv';
import { at, Bench, CONF, LEASE, put, remove, plainAuth } from './test-support';

const OTHER_LEASE = '00000000000000bb';
const range = (start: string, end: string): { start: Uint8Array; end: Uint8Array } => ({
  start: utf8(start),
  end: utf8(end),
});
const allow = (kind: 'read' | 'write', start: string, end: string): AuthChange => ({
  kind: 'roleGrantPermission',
  role: 'some',
  permission: { kind, range: range(start, end) },
});
const USERS: readonly AuthChange[] = [
  { kind: 'userAdd', user: 'root', passwordHash: 'hash' },
  { kind: 'userGrantRole', user: 'root', role: 'root' },
  { kind: 'userAdd', user: 'eve', passwordHash: 'hash' },
  { kind: 'roleAdd', role: 'some' },
  { kind: 'userGrantRole', user: 'eve', role: 'some' },
  // Reads a to c, writes b to d.
  allow('read', 'a', 'c'),
  allow('write', 'b', 'd'),
  { kind: 'enable', tokenSecret: 'secret' },
];

const auth = (change: AuthChange): CommandBody => ({ kind: 'auth', change });

/** A store with users, a lease on a key that eve may write, and one on a key that she may not. */
async function withUsers(): Promise<Bench> {
  const bench = await Bench.open();
  const lease = (leaseId: string): CommandBody => ({ kind: 'leaseGrant', leaseId, ttlSeconds: 9 });
  await bench.apply(...USERS.map(auth), lease(LEASE), lease(OTHER_LEASE));
  await bench.apply(put('b', '1', LEASE), put('d', '1', OTHER_LEASE), put('z', '1'));
  return bench;
}

function callerOf(bench: Bench, user: string): Caller {
  return { user, authRevision: bench.store.auth().revision };
}

/** Applies a caller's commands in one batch, and returns their outcomes. */
async function outcomes(
  bench: Bench,
  caller: Caller,
  ...bodies: readonly CommandBody[]
): Promise<string[]> {
  const entries = bench.entries(bodies).map((entry) => ({
    ...entry,
    command: { ...entry.command!, caller },
  }));
  const { results } = await bench.store.apply(entries, CONF);
  return results.map((result) =>
    result?.kind === 'failed' ? String(result.error.details['reason']) : 'done',
  );
}

const bare = (operation: CommandBody & Operation): CommandBody & Operation =>
  ({
    ...operation,
    withPrevious: false,
  }) as CommandBody & Operation;
const txn = (part: Partial<Txn>): CommandBody & Operation => ({
  kind: 'txn',
  txn: { compare: [], success: [], failure: [], ...part },
});
const read = (key: string): Operation => ({
  kind: 'range',
  range: { key: utf8(key) },
  revision: at(0),
  limit: 0,
  keysOnly: false,
  countOnly: false,
});
const compare = (start: string, end: string): Txn['compare'] => [
  { range: range(start, end), operator: 'equal', target: 'version', number: 0 },
];

t.test('apply authorizes every range that a command uses (S51)', async (t) => {
  const bench = await withUsers();
  const yes = 'done';
  const no = 'permissionDenied';
  const cases: readonly (readonly [what: string, outcome: string, command: CommandBody])[] = [
    ['a key that may be written', yes, bare(put('c', '1'))],
    ['one that may only be read', no, bare(put('a', '1'))],
    ['what was there before, readable', yes, put('b', '2', LEASE)],
    ['what was there before, not readable', no, put('c', '2')],
    ['a range to delete', yes, bare(remove('b', 'd'))],
    ['one that is too long', no, bare(remove('b', 'd\0'))],
    ['what was deleted', no, remove('b', 'd')],
    ['a comparison', no, txn({ compare: compare('a', 'd') })],
    ['the branch that is not taken', no, txn({ failure: [bare(put('a', '1'))] })],
    ['a nested transaction', no, txn({ success: [txn({ success: [read('c')] })] })],
    ['one within the rights', yes, txn({ compare: compare('a', 'c'), success: [read('b')] })],
    ['a lease with keys of others', no, bare(put('b', '3', OTHER_LEASE))],
    ['the same in a transaction', no, txn({ success: [bare(put('b', '3', OTHER_LEASE))] })],
    ['the end of such a lease', no, { kind: 'leaseRevoke', leaseId: OTHER_LEASE }],
    ['the end of one that has only own keys', yes, { kind: 'leaseRevoke', leaseId: LEASE }],
    ['a compaction', no, { kind: 'compact', revision: at(3) }],
    ['a change of users', no, auth({ kind: 'disable' })],
  ];
  for (const [what, outcome, command] of cases) {
    t.same(await outcomes(bench, callerOf(bench, 'eve'), command), [outcome], what);
    t.same(await bench.keys().then((keys) => keys.includes('z=1')), true);
  }
  const root = callerOf(bench, 'root');
  t.same(await outcomes(bench, root, put('z', '2'), { kind: 'compact', revision: at(3) }), [
    yes,
    yes,
  ]);
  t.equal((await bench.one(put('z', '3'))).kind, 'put', 'the store’s own clients have no caller');
});

t.test('a revoked permission takes effect for the next command of the batch (S51)', async (t) => {
  const bench = await withUsers();
  const eve = callerOf(bench, 'eve');
  const root = callerOf(bench, 'root');
  const revoke = auth({ kind: 'userRevokeRole', user: 'eve', role: 'some' });
  const entries = bench.entries([bare(put('b', '1')), revoke, bare(put('b', '2'))]);
  const callers = [eve, root, eve];
  const { results } = await bench.store.apply(
    entries.map((each, i) => ({ ...each, command: { ...each.command!, caller: callers[i]! } })),
    CONF,
  );
  t.match(results, [{ kind: 'put' }, { kind: 'auth' }, { kind: 'failed' }]);
  t.match(results[2], { error: { details: { reason: 'authRevisionOld' } } });
  t.same(await outcomes(bench, callerOf(bench, 'eve'), bare(put('b', '2'))), ['permissionDenied']);
});

t.test('an anonymous command applied after authentication is enabled is rejected', async (t) => {
  const bench = await withUsers();
  const anonymous = { user: '', authRevision: 0 };
  t.same(await outcomes(bench, anonymous, put('b', '1')), ['userNameEmpty']);
  await bench.one(auth({ kind: 'disable' }));
  t.same(await outcomes(bench, anonymous, put('b', '1')), ['done']);
});

t.test('users are in the state hash and survive a restart', async (t) => {
  const bench = await withUsers();
  const same = await withUsers();
  t.equal(bench.store.stateHash(), same.store.stateHash());
  await bench.one(auth({ kind: 'userDelete', user: 'eve' }));
  await same.one(auth({ kind: 'roleDelete', role: 'some' }));
  t.not(bench.store.stateHash(), same.store.stateHash());
  const engine = bench.engine;
  const hash = bench.store.stateHash();
  await bench.store.close();
  const again = await Bench.open(engine.crash(0));
  t.same(plainAuth(again.store.auth()), plainAuth(bench.store.auth()));
  await again.one(auth({ kind: 'userAdd', user: 'eve', passwordHash: 'hash' }));
  await again.one(auth({ kind: 'userDelete', user: 'eve' }));
  t.not(again.store.stateHash(), hash, 'the revision of users is part of it');
  t.ok((await again.store.checks.scrub(() => Promise.resolve())) > 0, 'and the scrubber agrees');
});
