/** Which certificates a record covers, and what their holder is told (S89). */
import t from 'tap';
import type { Acceptor, Link, Network } from '../../../base/ports/network';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { CLOSE_CODES } from '../../../raft';
import { encodeHello } from '../../../raft/transport/codec';
import { initialMemberTable } from '../../../raft/service/member-table';
import { idOf } from '../../test-support/etcd-member';
import { guardedNetwork } from './guarded-network';
import { isOfOtherMachine, isWithdrawn, marksOf, memberIdName, recordOf } from './records';
import type { Withdrawals } from './withdrawals';

const HEALED = idOf(1);
const REMOVED = idOf(2);
const SUCCESSOR = idOf(3);
const record = recordOf({
  memberId: REMOVED,
  name: 'c',
  earlierIds: [HEALED],
  serialNumbers: ['0A'],
});
const tableOf = (...names: string[]) =>
  initialMemberTable(names.map((name) => ({ memberId: name, name, address: '' })));

t.test('a record counts only once its member is removed', (t) => {
  t.equal(marksOf(['app', record], (id) => id === HEALED).size, 0);
  t.end();
});

t.test("other clusters' machines are told from the own, and from clients (S89)", (t) => {
  const former = idOf(11);
  const later = idOf(12);
  const own = idOf(13);
  const isOther = (...dnsNames: string[]): boolean => isOfOtherMachine({ dnsNames }, own);
  t.ok(isOther('a', `PEER.${former}`), 'without an ID');
  t.ok(isOther(`client.${later}`, memberIdName(REMOVED)));
  t.ok(isOther('a', `peer.${later}`, `peer.${own}`, memberIdName(REMOVED)), 'restored from ours');
  t.notOk(isOther('a', `peer.${own}`), 'without an ID');
  t.notOk(isOther('a', `peer.${own}`, `peer.${former}`, memberIdName(SUCCESSOR)));
  t.notOk(isOther(`client.${own}`, memberIdName(SUCCESSOR)));
  t.notOk(isOther(`client.${former}`), "the administrator's");
  t.notOk(isOther(memberIdName(SUCCESSOR)));
  t.notOk(isOther(), "a user's");
  t.end();
});

t.test('a record covers the certificates of its member, and none that others need (S89)', (t) => {
  const marks = marksOf([record], (id) => id === REMOVED);
  for (const table of [tableOf('a', 'b'), tableOf('a', 'b', 'c')]) {
    const covers = (...dnsNames: string[]): boolean => isWithdrawn({ dnsNames }, marks, table);
    t.ok(covers('client.x', memberIdName(REMOVED)));
    t.ok(covers('c', memberIdName(HEALED)), 'issued before the member healed');
    t.ok(covers('C', 'localhost'), 'without an ID');
    t.ok(isWithdrawn({ dnsNames: ['client.x'], serialNumber: '0A' }, marks, table));
    t.notOk(isWithdrawn({ dnsNames: ['client.x'], serialNumber: '0B' }, marks, table));
    t.notOk(covers('c', memberIdName(SUCCESSOR)));
    t.notOk(covers('a', 'localhost'));
    t.notOk(covers('a', 'b', 'c'), 'shared by all members');
    t.notOk(covers('a', 'b', 'c', memberIdName(REMOVED)), 'with the name that member add prints');
    t.notOk(covers(memberIdName(REMOVED), memberIdName(SUCCESSOR)), 'shared by two IDs');
    t.ok(covers('c', 'a', memberIdName(REMOVED)), 'its host has the name of a member');
    t.notOk(covers('*.example.com', 'store'), 'a wildcard');
  }
  const own = { dnsNames: ['c', memberIdName(REMOVED)] };
  t.ok(isWithdrawn(own, marks, tableOf('c')), 'only its successor remains');
  const shared = { dnsNames: ['a', 'b', 'c', memberIdName(REMOVED)] };
  t.notOk(isWithdrawn(shared, marks, tableOf('a', 'b', 'd')), 'shared, and a new member is added');
  t.ok(isWithdrawn(shared, marks, tableOf('d', 'e')), 'none of its members remains');
  const all = new Set(['name=a', 'name=b']);
  t.notOk(isWithdrawn({ dnsNames: ['a', 'b'] }, all, tableOf('a', 'b')), 'each was replaced');
  t.end();
});

t.test('a removed member whose hello takes nearly 5 s learns of its removal (R56)', async (t) => {
  const clock = new ManualClock();
  const withdrawals = {
    admit: () => undefined,
    reasonFor: () => '',
    isRemoved: (id: string) => id === REMOVED,
  };
  const { promise: accepting, resolve } = Promise.withResolvers<Acceptor>();
  const network = { listen: (_address: string, accept: Acceptor) => resolve(accept) };
  const guarded = guardedNetwork(
    network as unknown as Network,
    withdrawals as unknown as Withdrawals,
    clock,
  );
  await guarded.listen('a:1', () => undefined);
  const accept = await accepting;
  const ids = { clusterId: idOf(9), memberId: REMOVED, expectedPeerId: HEALED, logId: idOf(8) };
  const numbers = { versionMin: 1, versionMax: 1, incarnation: 1, storeSchema: 1 };
  const codeAfter = (ms: number): number | undefined => {
    const codes: number[] = [];
    const link = { close: (code: number) => void codes.push(code) };
    const handler = accept(link as unknown as Link, 'raft');
    clock.advance(ms);
    if (codes.length === 0) handler?.onFrame(encodeHello({ ...ids, ...numbers, address: 'c:1' }));
    return codes[0];
  };
  t.equal(codeAfter(4_999), CLOSE_CODES.removedMember);
  t.equal(codeAfter(5_000), CLOSE_CODES.certificate);
});
