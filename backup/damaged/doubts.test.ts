/** Which replayed commands put keys in doubt. */
import t from 'tap';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import {
  optimisticPutTxn,
  type Command,
  type CommandBody,
  type CommandOrigin,
} from '../../store/command';
import { asRange } from '../../store/key-range';
import type { Operation, Revision } from '../../store/kv';
import { ENABLE_AUTH, keyOf, leaseOf, put, remove } from './test-support/salvage-scenarios';
import { Doubts } from './doubts';

t.test('a replayed command is in doubt if it needs what is lost', (t) => {
  const user = { caller: { user: 'app', authRevision: 5 } };
  const txn = (...success: Operation[]) =>
    ({ kind: 'txn', txn: { compare: [], success, failure: [] } }) as const;
  const swap = (n: number) => {
    const { compare } = optimisticPutTxn(keyOf(n), EMPTY_BYTES, 9 as Revision);
    return { kind: 'txn', txn: { compare, success: [], failure: [put(2, '')] } } as const;
  };
  const past = { range: { key: keyOf(3) }, revision: 5 as Revision, limit: 0, keysOnly: false };
  const readsPast = txn({ kind: 'range', ...past, countOnly: false }, put(2, ''));
  const revoke = { kind: 'leaseRevoke', leaseId: leaseOf(1) } as const;
  const leased = put(2, '', leaseOf(1));
  type Lost = Partial<Pick<Doubts, 'leases' | 'users' | 'authSwitch' | 'commands'>>;
  // Key 1 is lost, and key 2 has the lease.
  const cases: [string, boolean, Lost, ...(CommandBody & CommandOrigin)[]][] = [
    ['compares it', true, {}, swap(1)],
    ['compares another key', false, {}, put(3, ''), swap(3)],
    ['keeps its value', true, {}, txn({ ...put(1, ''), ignoreValue: true }, put(2, ''))],
    ['compares a revision after its delete', true, {}, remove(1), put(3, ''), swap(3)],
    ['compares a revision after a lease has ended', true, {}, revoke, put(3, ''), swap(3)],
    ['reads the past', false, {}, readsPast],
    ['reads the past after its delete', true, {}, remove(1), readsPast],
    ['uses a lease', false, {}, leased, revoke],
    ['uses a lease that may be lost', true, { leases: true }, leased],
    ['uses a lease that may have the key', true, {}, { ...leased, ...user }],
    ['ends a lease that may have the key', true, {}, { ...revoke, ...user }],
    ['has a user', false, {}, { ...put(2, ''), ...user }],
    ['has a user that may be lost', true, { users: true }, { ...put(2, ''), ...user }],
    ['may need no user', true, { authSwitch: true }, { ...put(2, ''), ...user }],
    ['may be a repeat', true, { commands: true }, put(2, '')],
  ];
  for (const [name, isInDoubt, lost, ...commands] of cases) {
    const doubts = Object.assign(new Doubts(), lost);
    doubts.keys.unreadable.add(asRange({ key: keyOf(1) }));
    const ended = commands.flatMap((command) => doubts.follow(command as Command, 1, true));
    const isListed = doubts.keys.replayed.overlaps(asRange({ key: keyOf(2) }));
    t.equal(isListed || ended.length > 0, isInDoubt, name);
  }
  const byValue = {
    target: 'value',
    operator: 'equal',
    range: { key: keyOf(1) },
    value: EMPTY_BYTES,
  } as const;
  const needsValue = {
    'compares the revision of a lost value': [false, swap(1)],
    'compares a lost value': [true, { kind: 'txn', txn: { ...swap(1).txn, compare: [byValue] } }],
    'keeps a lost value': [false, txn({ ...put(1, ''), ignoreValue: true }, put(2, ''))],
  } as const;
  for (const [name, [isInDoubt, command]] of Object.entries(needsValue)) {
    const doubts = new Doubts();
    doubts.values.add(asRange({ key: keyOf(1) }));
    doubts.follow(command as CommandBody as Command, 1, false);
    t.equal(doubts.hasKeys, isInDoubt, name);
  }
  const doubts = Object.assign(new Doubts(), { users: true });
  doubts.follow(ENABLE_AUTH[2] as Command, 1, false);
  t.ok(doubts.authSwitch, 'an "auth enable" may fail only for the lost root');
  t.end();
});
