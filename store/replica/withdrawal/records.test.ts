/** Which certificates a record covers (S89). */
import t from 'tap';
import { initialMemberTable } from '../../../raft/service/member-table';
import { idOf } from '../../test-support/etcd-member';
import { isWithdrawn, marksOf, memberIdName, recordOf } from './records';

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
