/** Tests the etcd services with the official gRPC client library, on a real port. */
import t from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { RealClock } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { Simulator } from '../../base/test-support/simulator';
import { MemoryEngine } from '../engine';
import { storeError } from '../errors';
import type { Revision } from '../kv';
import type { MemberList, Membership } from '../membership';
import { openLocalStore } from '../replica';
import { ALL_KEYS, idOf, SERVED, withEtcd } from '../test-support/etcd-member';
import {
  Auth,
  Cluster,
  COMPARE_RESULTS,
  COMPARE_TARGETS,
  Election,
  Health,
  KV,
  Lease,
  Lock,
  Maintenance,
  SORT_ORDERS,
  SORT_TARGETS,
  type Of,
} from './proto';
import type { ServedMember } from './served-member';
import { queueRange } from '../lock';
import { takeTurn } from './services/lock';

t.test('reads and writes return etcd’s responses', async (t) => {
  const { caller } = await withEtcd(t);
  const put = (key: string, value: string, more = {}): ReturnType<typeof caller.ask> =>
    caller.ask(KV.put, { key: utf8(key), value: utf8(value), ...more });
  t.match(await put('a', '1'), { header: { revision: 2, raftTerm: 2 }, prevKv: undefined });
  t.match(await put('a', '2', { prevKv: true }), { prevKv: { value: utf8('1'), version: 1 } });
  await put('b', '3');
  const all = await caller.ask(KV.range, { ...ALL_KEYS, limit: 1 });
  t.match(all, { header: { revision: 4 }, more: true, count: 2, kvs: [{ key: utf8('a') }] });
  const sorted = await caller.ask(KV.range, {
    ...ALL_KEYS,
    sortOrder: SORT_ORDERS.DESCEND,
    sortTarget: SORT_TARGETS.MOD,
  });
  t.same(
    sorted.kvs.map(({ key }) => fromUtf8(key)),
    ['b', 'a'],
  );
  const past = await caller.ask(KV.range, { key: utf8('a'), revision: 2 as Revision });
  t.match(past, { kvs: [{ value: utf8('1') }], count: 1, header: { revision: 4 } });
  const compare = {
    key: utf8('a'),
    result: COMPARE_RESULTS.GREATER,
    target: COMPARE_TARGETS.VERSION,
  };
  const txn = await caller.ask(KV.txn, {
    compare: [{ ...compare, version: -5 }],
    success: [
      { requestDeleteRange: { key: utf8('a'), prevKv: true } },
      { requestTxn: { success: [{ requestRange: ALL_KEYS }] } },
    ],
  });
  t.match(txn, {
    succeeded: true,
    responses: [
      { responseDeleteRange: { deleted: 1, prevKvs: [{ value: utf8('2') }] } },
      { responseTxn: { succeeded: true, responses: [{ responseRange: { count: 1 } }] } },
    ],
  });
  const deleted = await caller.ask(KV.deleteRange, ALL_KEYS);
  t.match(deleted, { deleted: 1, prevKvs: { length: 0 }, header: { revision: 6 } });
});

t.test(
  'a range that spans store pages is one response, also when sorted, or a stream',
  async (t) => {
    const { caller } = await withEtcd(t);
    const value = new Uint8Array(1024 * 1024);
    const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
    for (const key of keys) await caller.ask(KV.put, { key: utf8(key), value });
    const shown = ({ kvs }: { readonly kvs: readonly { readonly key: Uint8Array }[] }): string =>
      kvs.map(({ key }) => fromUtf8(key)).join('');
    for (const limit of [0, 1, 4, 5, 6, 7]) {
      // Larger than the library's default limit, which etcd clients may raise.
      const stream = caller.open(KV.rangeStream);
      stream.end({ ...ALL_KEYS, limit });
      const parts = (await stream.toArray()) as Of<typeof KV.rangeStream.response>[];
      const streamed = parts.map(({ rangeResponse }) => shown(rangeResponse ?? { kvs: [] }));
      const expected = keys.slice(0, limit || undefined);
      t.strictSame(streamed, expected, 'no part is empty, so the last keys come with the header');
      const more = expected.length < keys.length;
      t.match(parts.at(-1)?.rangeResponse, { count: 6, more, header: { revision: 7 } });
    }
    const keysOnly = await caller.ask(KV.range, { ...ALL_KEYS, keysOnly: true, limit: 5 });
    t.match(keysOnly, { more: true, count: 6 });
    t.equal(shown(keysOnly), 'abcde');
  },
);

t.test(
  'a response too large for the member is rejected, and the write stays applied',
  async (t) => {
    const { caller } = await withEtcd(t, {}, 4 * 1024 * 1024);
    await caller.ask(KV.put, { key: utf8('a'), value: new Uint8Array(1024 * 1024) });
    const reads = (count: number) =>
      Array.from({ length: count }, () => ({ requestRange: ALL_KEYS }));
    const put = { requestPut: { key: utf8('b'), value: utf8('1') } };
    const fits = await caller.ask(KV.txn, { success: reads(3) });
    t.equal(fits.responses.length, 3);
    await t.rejects(caller.ask(KV.txn, { success: [put, ...reads(4)] }), {
      code: 13,
      details: /^grpc: trying to send message larger than max \(\d+ vs. 4194304\): the writes were/,
    });
    t.match(await caller.ask(KV.range, { key: utf8('b') }), { count: 1 });
    t.match(await caller.ask(KV.deleteRange, { ...ALL_KEYS, prevKv: true }), { deleted: 2 });
  },
);

t.test('errors have etcd’s codes and exact texts', async (t) => {
  const { caller } = await withEtcd(t);
  const key = utf8('a');
  for (let i = 0; i < 4; i++) await caller.ask(KV.put, { key });
  await caller.ask(KV.compact, { revision: 3 as Revision });
  const lease = await caller.ask(Lease.grant, { ttl: 1_000, leaseId: idOf(5) });
  t.match(lease, { leaseId: idOf(5), ttl: 1_000 });
  const put = { requestPut: { key } };
  const cases: readonly (readonly [code: number, text: string, ask: () => Promise<unknown>])[] = [
    [3, 'key is not provided', () => caller.ask(KV.range, {})],
    [3, 'key is not provided', () => caller.ask(KV.put, {})],
    [3, 'key is not provided', () => caller.ask(KV.deleteRange, {})],
    [2, 'key is not provided', () => caller.ask(Lock.unlock, {})],
    [3, 'key is not provided', () => caller.ask(Election.proclaim, { leader: {} })],
    [3, 'key is not provided', () => caller.ask(Election.resign, { leader: {} })],
    [3, 'invalid sort option', () => caller.ask(KV.range, { key, sortOrder: 7 })],
    [3, 'value is provided', () => caller.ask(KV.put, { key, value: key, ignoreValue: true })],
    [
      3,
      'lease is provided',
      () => caller.ask(KV.put, { key, leaseId: idOf(1), ignoreLease: true }),
    ],
    [3, 'key not found', () => caller.ask(KV.put, { key: utf8('b'), ignoreValue: true })],
    [3, 'key not found', () => caller.ask(KV.txn, { success: [{}] })],
    [3, 'duplicate key given in txn request', () => caller.ask(KV.txn, { success: [put, put] })],
    [
      3,
      'too many operations in txn request',
      () =>
        caller.ask(KV.txn, {
          success: Array.from({ length: 129 }, () => ({ requestRange: ALL_KEYS })),
        }),
    ],
    [
      3,
      'request is too large',
      () => caller.ask(KV.put, { key, value: new Uint8Array(1_600_000) }),
    ],
    [5, 'requested lease not found', () => caller.ask(KV.put, { key, leaseId: idOf(9) })],
    [5, 'requested lease not found', () => caller.ask(Lease.revoke, { leaseId: idOf(9) })],
    [9, 'lease already exists', () => caller.ask(Lease.grant, { ttl: 1_000, leaseId: idOf(5) })],
    [11, 'too large lease TTL', () => caller.ask(Lease.grant, { ttl: 9_000_000_001 })],
    [
      11,
      'mvcc: required revision has been compacted',
      () => caller.ask(KV.range, { key, revision: 2 as Revision }),
    ],
    [
      11,
      'mvcc: required revision is a future revision',
      () => caller.ask(KV.range, { key, revision: 99 as Revision }),
    ],
    [
      11,
      'mvcc: required revision has been compacted',
      () => caller.ask(KV.compact, { revision: -3 as Revision }),
    ],
    [5, 'member not found', () => caller.ask(Cluster.memberRemove, { memberId: idOf(9) })],
    [
      9,
      'can only promote a learner member',
      () => caller.ask(Cluster.memberPromote, { memberId: SERVED.memberId }),
    ],
    ...['x', 'http://10.0.0.256:2380', 'http://a:99999', 'http://u@a:1'].map((url) => {
      const add = (): Promise<unknown> => caller.ask(Cluster.memberAdd, { peerUrls: [url] });
      return [3, 'given member URLs are invalid', add] as const;
    }),
    [9, 'bad leader transferee', () => caller.ask(Maintenance.moveLeader, { targetId: idOf(9) })],
    [
      3,
      'invalid downgrade target version',
      () => caller.ask(Maintenance.downgrade, { version: '3.5' }),
    ],
    [9, 'authentication is not enabled', () => caller.ask(Auth.authenticate, { name: 'root' })],
  ];
  for (const [code, text, ask] of cases) {
    await t.rejects(ask(), { code, details: `etcdserver: ${text}` }, text);
  }
});

t.test('a rejected member add reports the reason', async (t) => {
  let reason: string | undefined;
  const memberAdd = (): Promise<MemberList> => {
    const details = reason === undefined ? {} : { reason };
    return Promise.reject(storeError('STORE_MEMBER_REFUSED', 'Cannot add it', { details }));
  };
  const membership = { memberAdd } as Partial<Membership> as Membership;
  const { caller } = await withEtcd(t, { membership });
  for (const [given, code, text] of [
    [undefined, 9, 'Peer URLs already exists'],
    ['tooManyLearners', 9, 'too many learner members in cluster'],
    ['quorumUnreachable', 14, 'unhealthy cluster'],
  ] as const) {
    reason = given;
    const add = caller.ask(Cluster.memberAdd, { peerUrls: ['http://a:1'] });
    await t.rejects(add, { code, details: `etcdserver: ${text}` }, text);
  }
});

t.test('a lock goes to waiters in order, and skips one that has left (S47)', async (t) => {
  const { caller } = await withEtcd(t);
  const name = utf8('lock');
  const leases = [idOf(1), idOf(2), idOf(3)];
  for (const leaseId of leases) await caller.ask(Lease.grant, { ttl: 60, leaseId });
  const first = await caller.ask(Lock.lock, { name, leaseId: idOf(1) });
  t.equal(fromUtf8(first.key), 'lock/1');
  const again = await caller.ask(Lock.lock, { name, leaseId: idOf(1) });
  t.same(again.key, first.key, 'the same lease holds it once');
  const impatient = caller.ask(Lock.lock, { name, leaseId: idOf(2) }, { 'grpc-timeout': '50m' });
  await t.rejects(impatient, { code: 4 });
  let isLocked = false;
  const third = caller.ask(Lock.lock, { name, leaseId: idOf(3) }).then((answer) => {
    isLocked = true;
    return answer;
  });
  while ((await caller.ask(KV.range, ALL_KEYS)).count !== 2) continue;
  t.notOk(isLocked);
  await caller.ask(Lock.unlock, { key: first.key });
  t.equal(fromUtf8((await third).key), 'lock/3');
  await caller.ask(Lease.revoke, { leaseId: idOf(3) });
  const own = await caller.ask(Lock.lock, { name });
  t.match(fromUtf8(own.key), /^lock\/[0-9a-f]+$/, 'with a lease of the server');
});

t.test('a failed wait for a lock removes the waiter from the queue (S47)', async (t) => {
  const clock = new RealClock();
  const random = new SeededRandom('turn');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  const store = local.kv;
  store.list = () => Promise.reject(storeError('STORE_TIMEOUT', 'Cannot confirm a read'));
  const member = { store, clock } as Partial<ServedMember> as ServedMember;
  const wanted = { name: utf8('lock'), leaseId: NO_ID, signal: new AbortController().signal };
  await t.rejects(takeTurn(member, wanted), { code: 'STORE_TIMEOUT' });
  t.match(await store.get(utf8('lock/')), { revision: 3 }, 'it came and left');
  t.equal((await store.count(queueRange(wanted.name))).count, 0);
});

t.test('a waiter that fails to enqueue stops renewing its lease', async (t) => {
  const simulator = new Simulator('refused');
  let renewals = 0;
  const store = {
    grantLease: () => Promise.resolve({ leaseId: idOf(7) }),
    keepAliveLease: () => Promise.resolve((renewals += 1)),
    txn: () => Promise.reject(storeError('STORE_NO_SPACE', 'Cannot write there')),
  };
  const parts = { store, clock: simulator.process('a').clock } as unknown as ServedMember;
  const wanted = { name: utf8('lock'), leaseId: NO_ID, signal: new AbortController().signal };
  await t.rejects(takeTurn(parts, wanted), { code: 'STORE_NO_SPACE' });
  await simulator.runFor(300_000);
  t.equal(renewals, 0);
});

t.test('an election has one leader, and observers see all its proclamations', async (t) => {
  const { caller } = await withEtcd(t);
  const name = utf8('office');
  await t.rejects(caller.ask(Election.leader, { name }), {
    code: 2,
    details: 'election: no leader',
  });
  const call = caller.open(Election.observe);
  call.end({ name });
  const answers = call[Symbol.asyncIterator]() as AsyncIterator<
    Of<typeof Election.leader.response>
  >;
  const heard = async (): Promise<string> =>
    fromUtf8(((await answers.next()).value as Of<typeof Election.leader.response>).kv!.value);
  const one = await caller.ask(Election.campaign, { name, value: utf8('one') });
  t.equal(await heard(), 'one');
  const two = caller.ask(Election.campaign, { name, value: utf8('two') });
  await caller.ask(Election.proclaim, { leader: one.leader!, value: utf8('more') });
  t.equal(await heard(), 'more');
  t.match(await caller.ask(Election.leader, { name }), { kv: { value: utf8('more') } });
  await caller.ask(Election.resign, { leader: one.leader! });
  t.equal(await heard(), 'two');
  const late = caller.ask(Election.proclaim, { leader: one.leader!, value: utf8('late') });
  await t.rejects(late, { code: 2, details: 'election: not leader' });
  t.match((await two).leader, { name });
  call.on('error', () => undefined);
  call.cancel();
});

t.test('a member reports its status, hashes and snapshot', async (t) => {
  const { caller } = await withEtcd(t);
  t.not((await caller.ask(Maintenance.hash, {})).hash, 0, 'an empty store has a hash');
  await caller.ask(KV.put, { key: utf8('a') });
  const status = await caller.ask(Maintenance.status, {});
  t.match(status, {
    version: '3.6.0',
    leader: SERVED.memberId,
    raftTerm: 1,
    errors: { length: 0 },
    isLearner: false,
  });
  const latest = await caller.ask(Maintenance.hashKv, {});
  t.match(latest, { hashRevision: 2, compactRevision: 0 });
  t.equal((await caller.ask(Maintenance.hash, {})).hash, latest.hash);
  await caller.ask(KV.put, { key: utf8('a') });
  const again = await caller.ask(Maintenance.hashKv, { revision: 2 as Revision });
  t.equal(again.hash, latest.hash, 'of the past');
  t.match(await caller.ask(Cluster.memberList, { linearizable: true }), { members: { length: 1 } });
  t.match(await caller.ask(Maintenance.alarm, {}), { alarms: { length: 0 } });
  t.match(await caller.ask(Auth.authStatus, {}), { enabled: false });
  t.match(await caller.ask(Health.check, {}), { status: 1 });
  const call = caller.open(Maintenance.snapshot);
  call.end({});
  const parts: Of<typeof Maintenance.snapshot.response>[] = [];
  for await (const each of call) parts.push(each as (typeof parts)[number]);
  t.same(
    parts.map(({ blob, remainingBytes }) => [blob.length, remainingBytes > 0]),
    [
      [512, true],
      [32, false],
    ],
  );
});
