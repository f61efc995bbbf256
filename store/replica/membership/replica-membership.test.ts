import t from 'tap';
import { urlsIn } from '../../../base/peer-address';
import { afterMove, initialMemberTable } from '../../mvcc';
import { ReplicaMembership, type ReplicaMembershipOptions } from './replica-membership';

t.test('changes of address at the same time do not undo each other (S60)', async (t) => {
  const names = ['a', 'b', 'c'];
  let table = initialMemberTable(
    names.map((name) => ({ memberId: name, name, address: `${name}:1` })),
  );
  const leader = new ReplicaMembership({
    raft: { status: () => ({ progress: [] }) },
    proposer: { leadership: () => ({ isLeader: true }) },
    table: () => table,
    clientUrlsOf: () => [],
    announcedNameOf: () => undefined,
    configuration: () => ({ voters: names, votersOutgoing: [] }),
    peerUrlsOf: (at: string) => (urlsIn(at).length > 0 ? urlsIn(at) : [`http://${at}`]),
    catchUp: () => Promise.resolve(),
    submit: async ({ memberId, address }: { memberId: string; address: string }) => {
      await new Promise(setImmediate);
      table = afterMove(table, memberId, address);
    },
  } as unknown as ReplicaMembershipOptions);
  const [, taken] = await Promise.allSettled([
    leader.memberMove('a', 'https://a:2'),
    leader.memberMove('b', 'https://a:2'),
    leader.memberMove('b', 'b:2'),
  ]);
  t.match(taken, { reason: { message: /a already has the address/ } });
  t.same(
    (await leader.memberList()).members.map(({ address }) => address),
    ['https://a:2', 'http://b:2', 'http://c:1'],
  );
});

t.test('a new leader keeps the record of a running member that removes itself (S89)', async (t) => {
  const cancelled: string[] = [];
  const leader = new ReplicaMembership({
    raft: { status: () => ({ progress: [] }) },
    proposer: { leadership: () => ({ isLeader: true }) },
    table: () =>
      initialMemberTable(['b', 'c'].map((name) => ({ memberId: name, name, address: '' }))),
    clientUrlsOf: () => [],
    announcedNameOf: () => undefined,
    configuration: () => ({ voters: [], votersOutgoing: [] }),
    isConnected: (id: string) => id === 'b',
    withdrawals: { cancel: (id: string) => cancelled.push(id), confirming: () => undefined },
  } as unknown as ReplicaMembershipOptions);
  for (const name of ['b', 'c']) await leader.memberRemove(name, [name]);
  t.same(cancelled, ['c']);
});

t.test('a learner is promoted only after the record of its log (R66)', async (t) => {
  const steps: string[] = [];
  const leader = new ReplicaMembership({
    raft: { status: () => ({ progress: [] }), proposeConfChange: () => steps.push('promote') },
    memberId: '000000000000000a',
    proposer: { leadership: () => ({ isLeader: true }) },
    table: () => initialMemberTable([{ memberId: 'b', name: 'b', address: '' }]),
    clientUrlsOf: () => [],
    announcedNameOf: () => undefined,
    configuration: () => ({ voters: [], votersOutgoing: [] }),
    isStrictReconfigOn: true,
    recordLogOf: async () => {
      await new Promise(setImmediate);
      return steps.push('record') > 1;
    },
  } as unknown as ReplicaMembershipOptions);
  await t.rejects(leader.memberPromote('b'), {
    code: 'STORE_MEMBER_REFUSED',
    message: /Cannot promote b/,
  });
  await leader.memberPromote('b');
  t.same(steps, ['record', 'record', 'promote']);
});
