/** Tests the service `Lease` with the official gRPC client library, on a real port. */
import { EventEmitter, once } from 'node:events';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { RealClock } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine } from '../../engine';
import { storeError } from '../../errors';
import type { LeaseRenewal, Revision } from '../../kv';
import { openLocalStore } from '../../replica';
import { ALL_KEYS, idOf, withEtcd } from '../../test-support/etcd-member';
import { KV, Lease, type Of } from '../proto';

t.test('leases: ordered renewals, remaining TTL, and unknown IDs', async (t) => {
  const { caller } = await withEtcd(t);
  const { leaseId, ttl } = await caller.ask(Lease.grant, { ttl: 60 });
  t.not(leaseId, NO_ID);
  await caller.ask(KV.put, { key: utf8('a'), leaseId });
  const call = caller.open(Lease.keepAlive);
  for (const each of [leaseId, idOf(9), leaseId]) call.write({ leaseId: each });
  call.end();
  const answers: unknown[] = [];
  for await (const each of call) answers.push(each);
  t.match(answers, [
    { leaseId, ttl },
    { leaseId: idOf(9), ttl: 0 },
    { leaseId, ttl },
  ]);
  const left = await caller.ask(Lease.timeToLive, { leaseId, keys: true });
  t.match(left, { leaseId, grantedTtl: ttl, keys: [utf8('a')] });
  t.match(await caller.ask(Lease.timeToLive, { leaseId: idOf(9) }), { ttl: -1, grantedTtl: 0 });
  t.match(await caller.ask(Lease.leases, {}), { leases: [{ leaseId }] });
  await caller.ask(Lease.revoke, { leaseId });
  t.match(await caller.ask(KV.range, ALL_KEYS), { count: 0 });
  t.ok((await caller.ask(Lease.grant, { ttl: -4 })).ttl > 0, 'raised to the shortest');
});

t.test('a renewal that waits does not hold back the responses for other leases', async (t) => {
  const clock = new RealClock();
  const random = new SeededRandom('renewals');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  const renewal = { revision: 1 as Revision, ttlSeconds: 60 };
  const revokes = new EventEmitter();
  local.kv.keepAliveLease = async (leaseId) => {
    if (leaseId === idOf(1)) await once(revokes, 'applied');
    return renewal;
  };
  const { caller } = await withEtcd(t, { store: local.kv });
  const call = caller.open(Lease.keepAlive);
  for (const number of [1, 2]) call.write({ leaseId: idOf(number) });
  call.end();
  t.match(await once(call, 'data'), [{ leaseId: idOf(2) }]);
  revokes.emit('applied');
  t.match(await once(call, 'data'), [{ leaseId: idOf(1) }]);
});

t.test('renewals on one stream run concurrently, and respond in order', async (t) => {
  const clock = new RealClock();
  const random = new SeededRandom('renewals');
  const local = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => local.close());
  const asked: ((renewal: LeaseRenewal | Promise<never>) => void)[] = [];
  const isAsked = new EventEmitter();
  const store = local.kv;
  store.keepAliveLease = () => {
    isAsked.emit('renewal');
    return new Promise((resolve) => asked.push(resolve));
  };
  const { caller } = await withEtcd(t, { store });
  const call = caller.open(Lease.keepAlive);
  for (let i = 0; i < 300; i++) call.write({ leaseId: idOf(i) });
  call.end();
  while (asked.length < 256) await once(isAsked, 'renewal');
  await caller.ask(KV.range, ALL_KEYS);
  t.equal(asked.length, 256, 'and no more');
  const renewal = { revision: 1 as Revision, ttlSeconds: 60 };
  for (const answer of asked.toReversed()) answer(renewal);
  while (asked.length < 300) await once(isAsked, 'renewal');
  asked[299]?.(Promise.reject(storeError('STORE_TIMEOUT', 'Cannot renew it')));
  for (const answer of asked) answer(renewal);
  const answers: string[] = [];
  const all = async (): Promise<void> => {
    for await (const { leaseId } of call as AsyncIterable<Of<typeof Lease.keepAlive.response>>) {
      answers.push(leaseId);
    }
  };
  await t.rejects(all(), { code: 14 });
  t.same(
    answers,
    Array.from({ length: 299 }, (_, i) => idOf(i)),
  );
});
