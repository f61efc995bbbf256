/** Every store fault through etcd's API, with its shortcuts, and the sightings that they leave. */
import { on, once } from 'node:events';
import t, { type Test } from 'tap';
import { assert } from '../../base/assert';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { faultsHandle } from '../../base/faults/handle';
import { RealClock } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { Auth, Election, KV, Lease, Lock, Watch, type Of } from '../etcd/proto';
import type { Revision } from '../kv';
import { EtcdCaller, startEtcdMember } from '../test-support/etcd-member';
import type { ServedStore } from '../wire';
import type { StoreRequest } from './contract';
import { faultCallsOf } from './hub/calls';
import { FaultHub } from './hub/hub';
import { joinInThread } from './hub/in-thread';
import { MemberTap } from './member/member-tap';
import type { Sighting } from './sighting';

const key = utf8('a/k');
const value = utf8('v');
const PREFIX = { key: utf8('a/'), rangeEnd: utf8('a0') };
const TIMED_OUT = { code: 14, details: 'etcdserver: request timed out' };

async function start(t: Test) {
  const clock = new RealClock();
  let served: ServedStore | undefined;
  const store = () => (assert(served !== undefined, 'the member has started'), served);
  const hub = new FaultHub({ store, clock, logger: nullLogger });
  const line = joinInThread(hub);
  const member = await startEtcdMember({
    tapsOf: (own) => {
      served = own;
      return (client) => new MemberTap({ line, store: own, clock }, client, 'go');
    },
  });
  const caller = new EtcdCaller(member.address);
  t.teardown(async () => {
    hub.close();
    caller.close();
    await member.close();
  });
  const watch = (startRevision = 0) => {
    const call = caller.open(Watch.watch);
    call.on('error', () => undefined);
    call.write({ createRequest: { ...PREFIX, startRevision: startRevision as Revision } });
    const responses = on(call, 'data');
    const next = async () =>
      ((await responses.next()).value as [Of<typeof Watch.watch.response>])[0];
    return { call, next };
  };
  return {
    ...member,
    hub,
    line,
    caller,
    watch,
    store: store(),
    faults: faultsHandle('faults', () => faultCallsOf((name, args) => hub.call(name, args))),
    requests: (filter?: object) => hub.call('requests', [filter]) as Promise<StoreRequest[]>,
  };
}

t.test('errors and timeouts have the forms of etcd, and only a commit is applied', async (t) => {
  const { caller, faults, store } = await start(t);
  const forms = [
    ['STORE_OVERLOADED', 8, 'too many requests'],
    ['STORE_STOPPED', 14, 'server stopped'],
    ['STORE_NO_SPACE', 8, 'mvcc: database space exceeded'],
    ['STORE_CORRUPT', 15, 'corrupt cluster'],
    ['RAFT_NO_LEADER', 14, 'no leader'],
    ['RAFT_LEADER_CHANGED', 14, 'leader changed'],
  ] as const;
  for (const [code, status, text] of forms) {
    await faults.add({ action: 'error', code, times: 1 });
    const expected = { code: status, details: `etcdserver: ${text}` };
    await t.rejects(caller.ask(KV.put, { key, value }), expected);
  }
  await faults.add({ action: 'timeout', times: 1 });
  await t.rejects(caller.ask(KV.put, { key, value }), TIMED_OUT);
  t.equal(store.localRevision(), 1);
  await faults.add({ action: 'commit-then-timeout', times: 1 });
  await t.rejects(caller.ask(KV.put, { key, value }), TIMED_OUT);
  t.equal(store.localRevision(), 2);
});

t.test('a write is held before or after its commit, or delayed', async (t) => {
  const { caller, faults, store } = await start(t);
  const specs = [
    [{ action: 'hold' }, 0],
    [{ action: 'delay', ms: 600_000 }, 0],
    [{ action: 'commit-then-hold' }, 1],
  ] as const;
  for (const [spec, applied] of specs) {
    const before = store.localRevision();
    const fault = await faults.add(spec);
    const write = caller.ask(KV.put, { key, value });
    await fault.waitUntilFired();
    t.equal(await Promise.race([write, store.currentRevision()]), before + applied, spec.action);
    await fault.remove();
    t.equal((await write).header?.revision, before + 1);
  }
});

t.test('a write that its client has cancelled still lands, unless it is dropped', async (t) => {
  const { caller, faults, store } = await start(t);
  for (const dropAbandoned of [true, false]) {
    const fault = await faults.add({ action: 'hold', times: 1, dropAbandoned });
    const call = caller.open({ ...KV.put, kind: 'duplex' });
    call.end({ key, value });
    const held = await fault.held();
    call.cancel();
    await once(call, 'error');
    // It follows the cancellation on the connection.
    await caller.ask(KV.range, { key });
    await held.release();
    await caller.ask(KV.range, { key });
    t.equal(store.localRevision(), dropAbandoned ? 1 : 2);
  }
});

t.test('each read is one request, also a cached, sorted or streamed one', async (t) => {
  const { caller, faults, requests } = await start(t);
  await caller.ask(KV.put, { key, value: new Uint8Array(600_000) });
  await caller.ask(KV.put, { key: utf8('a/l'), value: new Uint8Array(600_000) });
  for (let read = 0; read < 3; read++) await caller.ask(KV.range, PREFIX);
  await caller.ask(KV.range, { ...PREFIX, sortOrder: 2 });
  const stream = () => {
    const call = caller.open(KV.rangeStream);
    call.end(PREFIX);
    return call.toArray();
  };
  t.equal((await stream()).length, 2);
  const revisions = (await requests({ operation: 'read' })).map(({ revision }) => revision);
  t.strictSame(revisions, [3, 3, 3, 3, 3]);
  await faults.add({ match: { operation: 'list', prefix: 'a/k' }, action: 'timeout' });
  await t.rejects(caller.ask(KV.range, PREFIX), TIMED_OUT);
  await t.rejects(stream(), TIMED_OUT);
  t.equal((await caller.ask(KV.range, { key })).count, 1);
});

t.test('the gateway and a keep-alive stream are faulted, and a lease expires', async (t) => {
  const { caller, faults, address, store } = await start(t);
  await faults.add({ match: { operation: 'put' }, action: 'error', times: 1 });
  const body = JSON.stringify({ key: btoa('a/k') });
  const response = await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body });
  t.match([response.status, await response.json()], [429, { code: 8 }]);
  const { leaseId } = await caller.ask(Lease.grant, { ttl: 600 });
  await caller.ask(KV.put, { key, value, leaseId });
  const renew = () => {
    const call = caller.open(Lease.keepAlive);
    call.end({ leaseId });
    return call.toArray();
  };
  await faults.add({ match: { operation: 'keep-alive' }, action: 'timeout', times: 1 });
  await t.rejects(renew(), TIMED_OUT);
  t.match(await renew(), [{ ttl: 600 }]);
  await faults.add({ match: { client: 'go' }, action: 'expire-lease' });
  t.match(await renew(), [{ ttl: 0 }]);
  t.equal((await store.get(key)).keyValue, undefined);
});

t.test('the steps of a lock and an election are requests of their client', async (t) => {
  const { caller, faults, requests } = await start(t);
  const name = utf8('lock');
  const lock = async () =>
    caller.ask(Lock.lock, { name, leaseId: (await caller.ask(Lease.grant, { ttl: 60 })).leaseId });
  const first = await lock();
  const hold = await faults.add({ match: { operation: 'watch' }, action: 'hold', times: 1 });
  const second = lock();
  const held = await hold.held();
  await caller.ask(Lock.unlock, first);
  await held.release();
  t.match(fromUtf8((await second).key), /^lock\//, 'the late watch still sees the release');
  t.match(await requests({ operation: 'delete' }), [{ client: 'go', key: fromUtf8(first.key) }]);
  const silence = await faults.add({ action: 'watch-silence' });
  const third = t.rejects(lock(), { code: 14 });
  await silence.waitUntilFired();
  await faults.add({ action: 'watch-close' });
  await third;
  await faults.add({ match: { operation: 'write', prefix: 'vote/' }, action: 'timeout' });
  await t.rejects(caller.ask(Election.campaign, { name: utf8('vote') }), TIMED_OUT);
});

t.test('a watch is held, silenced, expired and closed', async (t) => {
  const { caller, faults, watch } = await start(t);
  const hold = await faults.add({ match: { operation: 'watch' }, action: 'hold', times: 1 });
  const first = watch();
  const held = await hold.held();
  await caller.ask(KV.put, { key, value });
  await held.release();
  t.match(await first.next(), { created: true, header: { revision: 2 } });

  const silence = await faults.add({ action: 'watch-silence', times: 1 });
  await caller.ask(KV.put, { key, value });
  const events = first.next();
  t.match(await Promise.race([events, caller.ask(KV.range, { key })]), { count: 1 });
  await silence.remove();
  t.match(await events, { events: { length: 1, 0: { kv: { modRevision: 3 } } } });

  await faults.add({ action: 'watch-expire' });
  t.match(await first.next(), { canceled: true, compactRevision: 5 });
  const second = watch(4);
  await second.next();
  t.match(await second.next(), { canceled: true, compactRevision: 5 });

  const third = watch(5);
  await third.next();
  await faults.add({ action: 'watch-close' });
  await t.rejects(third.next(), { code: 14 });
  await caller.ask(KV.put, { key, value });
  await faults.add({ action: 'compact' });
  await t.rejects(caller.ask(KV.range, { key, revision: 5 as Revision }), { code: 11 });
});

t.test('a user is named by its login, and a fault grants it nothing', async (t) => {
  const { caller, faults, requests } = await start(t);
  for (const name of ['root', 'eve']) await caller.ask(Auth.userAdd, { name, password: name });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
  const { token } = await caller.ask(Auth.authenticate, { name: 'eve', password: 'eve' });
  const fault = await faults.add({ match: { client: 'eve' }, action: 'hold' });
  const denied = t.rejects(caller.ask(KV.put, { key, value }, { token }), { code: 7 });
  await (await fault.held()).release();
  await denied;
  t.match(await requests(), [{ client: 'eve', outcome: 'STORE_AUTH_REFUSED' }]);
});

t.test('listeners see requests, lost responses, watches and every change', async (t) => {
  const { caller, faults, hub, watch } = await start(t);
  const seen: Sighting[] = [];
  hub.listen((sighting) => seen.push(sighting));
  const watching = watch();
  await watching.next();
  await caller.ask(KV.put, { key, value });
  await faults.add({ action: 'commit-then-timeout' });
  await t.rejects(caller.ask(KV.deleteRange, { key }));
  await faults.add({ action: 'watch-expire' });
  await hub.catchUp();
  const of = (id: number) => seen.filter((each) => 'id' in each && each.id === id);
  t.match(of(1), [
    { kind: 'request', client: 'go', operation: 'watch', call: { startRevision: 0 } },
    { kind: 'response', result: { kind: 'watch', revision: 1 } },
    { kind: 'watch-sent', revision: 2 },
    { kind: 'watch-sent', revision: 3 },
    { kind: 'watch-end', failure: { code: 'STORE_COMPACTED' } },
  ]);
  t.match(of(3), [
    { kind: 'request', operation: 'delete' },
    { kind: 'response', result: { result: { revision: 3 } }, failure: { outcome: 'unknown' } },
  ]);
  const changes = seen.filter((each) => each.kind === 'change');
  t.same(
    changes.map(({ revision }) => revision),
    [2, 3, 4, 5],
  );
  t.match(changes[1]?.events, [{ kind: 'delete', previous: { value } }]);
});

t.test('without its hub, a member lets what was held or silenced go on', async (t) => {
  const { caller, faults, line, watch } = await start(t);
  const watching = watch();
  await watching.next();
  await faults.add({ action: 'watch-silence' });
  const hold = await faults.add({ action: 'hold' });
  const write = caller.ask(KV.put, { key, value });
  await hold.held();
  line.close();
  await write;
  t.match(await watching.next(), { events: { length: 1 } });
});
