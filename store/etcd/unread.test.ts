/** Clients that do not read, over each protocol, beside clients that do. */
import { once } from 'node:events';
import { request } from 'node:http';
import { connect, type ClientHttp2Stream } from 'node:http2';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import { destroyLater } from '../../base/test-support/destroy-later';
import { ManualClock } from '../../base/test-support/manual-clock';
import { SlowLink } from '../../base/test-support/slow-link';
import { ClientMemory, STALL_CHECK_MS } from '../client-memory';
import type { Revision } from '../kv';
import { withEtcd } from '../test-support/etcd-member';
import { World } from '../test-support/wire-world';
import { frameMessage, MessageReader } from './grpc';
import { KV, Lease, Watch, type Given, type Method, type MethodKind } from './proto';

const MIB = 1024 * 1024;
const BIG = { key: utf8('big/'), rangeEnd: utf8('big0') };
const FROM_START = { createRequest: { ...BIG, startRevision: 1 as Revision } };

/** A server needs its short timers to read requests. */
function withRealShortTimers(manual: ManualClock): Clock {
  const real = new RealClock();
  return {
    monotonicMs: () => real.monotonicMs(),
    wallMs: () => real.wallMs(),
    after: (ms, run) => (ms < 1_000 ? real : manual).after(ms, run),
  };
}

/** A member with a budget of 32 MiB, and `count` values of 256 KiB. */
async function withValues(t: Test, count: number) {
  const clock = new ManualClock();
  const memory = new ClientMemory({ bytesMax: 32 * MIB, clock });
  const { caller, address } = await withEtcd(t, { memory, clock: withRealShortTimers(clock) });
  const put = (key: string) => caller.ask(KV.put, { key: utf8(key), value: Buffer.alloc(MIB / 4) });
  for (let i = 0; i < count; i++) await put(`big/${i}`);
  const port = Number(address.split(':')[1]);
  const newConnection = (via = port) => {
    const session = connect(`http://127.0.0.1:${via}`, { maxSessionMemory: 100 });
    session.on('error', () => undefined);
    t.teardown(() => destroyLater(session));
    const post = (path: string, type: string, body: Uint8Array | string): ClientHttp2Stream => {
      const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': type });
      stream.on('error', () => undefined).end(body);
      return stream;
    };
    const call = <T extends object>(method: Method<MethodKind, T, object>, request: Given<T>) =>
      post(method.path, 'application/grpc', frameMessage(method.request, request));
    return { session, post, call };
  };
  /** Lets a second pass every few milliseconds, until `promise` settles. */
  const hurry = <T>(promise: Promise<T>): Promise<T> => {
    const timer = setInterval(() => clock.advance(1_000), 5);
    return promise.finally(() => clearInterval(timer));
  };
  return { clock, memory, caller, port, put, newConnection, hurry };
}

const statusOf = async (stream: ClientHttp2Stream): Promise<unknown> =>
  ((await once(stream, 'response'))[0] as Record<string, string>)['grpc-status'] ?? '0';

/** Resolves once a watch stream has delivered `count` events. */
function eventsOf(stream: ClientHttp2Stream, count: number): Promise<void> {
  const reader = new MessageReader(8 * MIB);
  return new Promise((resolve, reject) => {
    stream.on('close', () => reject(new Error('the stream was closed')));
    stream.on('data', (piece: Buffer) => {
      for (const it of reader.push(piece)) count -= Watch.watch.response.decode(it).events.length;
      if (count <= 0) resolve();
    });
  });
}

for (const protocol of ['gRPC', 'JSON']) {
  t.test(`unread watches over ${protocol} share a window, beside one that is read`, async (t) => {
    const { memory, caller, put, newConnection } = await withValues(t, 6);
    const { call, post } = newConnection();
    const read = call(Watch.watch, { createRequest: { key: utf8('other') } });
    const events = eventsOf(read, 3);
    await once(read, 'data');
    await put('other');
    const json = { key: btoa('big/'), range_end: btoa('big0'), start_revision: 1 };
    const unread = Array.from({ length: 200 }, () =>
      protocol === 'gRPC'
        ? call(Watch.watch, FROM_START)
        : post('/v3/watch', 'application/json', JSON.stringify({ create_request: json })),
    );
    await Promise.all(unread.map(statusOf));
    await put('other');
    await put('other');
    await events;
    t.equal((await caller.ask(KV.range, BIG)).count, 6);
    t.ok(memory.bytes > 4 * MIB && memory.bytes < 10 * MIB, `${memory.bytes} bytes are held`);
  });
}

t.test('many watches that are read all get through the window', async (t) => {
  const { call } = (await withValues(t, 6)).newConnection();
  const streams = Array.from({ length: 30 }, () => call(Watch.watch, FROM_START));
  await t.resolves(Promise.all(streams.map((stream) => eventsOf(stream, 6))));
});

t.test('on a slow link, a renewal passes large ranges', async (t) => {
  const { caller, port, newConnection } = await withValues(t, 16);
  const { leaseId } = await caller.ask(Lease.grant, { ttl: 10 });
  const link = new SlowLink();
  const { call } = newConnection(await link.listen(t, port));
  for (let i = 0; i < 3; i++) call(KV.range, BIG).resume();
  await link.reached(MIB / 2);
  const bytes = await link.bytesDuring(() => once(call(Lease.keepAlive, { leaseId }), 'data'));
  t.ok(bytes < MIB, `it came after ${bytes} bytes`);
});

t.test('on a slow link, watches that catch up are not taken as unread', async (t) => {
  const { memory, port, newConnection, hurry } = await withValues(t, 3);
  const link = new SlowLink();
  const { call } = newConnection(await link.listen(t, port));
  const streams = Array.from({ length: 12 }, () => call(Watch.watch, FROM_START));
  const events = Promise.all(streams.map((stream) => eventsOf(stream, 3)));
  await link.reached(MIB);
  // From now on, an unread stream would be reset.
  memory.open({ address: 'other', close: () => undefined }).hold(32 * MIB);
  await t.resolves(hurry(events));
});

t.test('a client may leave some streams unread for minutes, and then read them', async (t) => {
  const { clock, newConnection, hurry } = await withValues(t, 6);
  const { call } = newConnection();
  const unread = Array.from({ length: 8 }, () => call(Watch.watch, FROM_START));
  await Promise.all(unread.map(statusOf));
  await hurry(eventsOf(call(Watch.watch, FROM_START), 6));
  clock.advance(300_000);
  await t.resolves(Promise.all(unread.map((stream) => eventsOf(stream, 6))));
});

t.test(
  'unread streams are reset once they have filled the share of their connection',
  async (t) => {
    const { memory, newConnection, hurry } = await withValues(t, 6);
    const { call } = newConnection();
    const unread = Array.from({ length: 20 }, () => call(Watch.watch, FROM_START));
    const reset = Promise.any(unread.map((stream) => once(stream, 'error')));
    await Promise.all(unread.map(statusOf));
    t.match(await hurry(reset), [{ message: /INTERNAL_ERROR/ }], 'on which clients resume');
    await hurry(eventsOf(call(Watch.watch, FROM_START), 6));
    t.ok(memory.bytes < 18 * MIB, `${memory.bytes} bytes are held`);
  },
);

for (const protocol of ['HTTP/1.1', 'HTTP/2']) {
  t.test(`a slow reader of a large JSON response over ${protocol} has not stalled`, async (t) => {
    const { clock, memory, port, newConnection } = await withValues(t, 60);
    const body = JSON.stringify({ key: btoa('big/'), range_end: btoa('big0') });
    const path = '/v3/kv/range';
    const link = new SlowLink();
    const via = await link.listen(t, port);
    if (protocol === 'HTTP/2') newConnection(via).post(path, 'application/json', body).resume();
    else {
      const options = { host: '127.0.0.1', port: via, method: 'POST', path, agent: false };
      request(options, (response) => response.resume())
        .on('error', () => undefined)
        .end(body);
    }
    const asking = memory.open({ address: 'other', close: () => undefined });
    await link.reached(MIB);
    clock.advance(STALL_CHECK_MS);
    // More than the kernel frees before it takes further data.
    await link.reached(6 * MIB);
    clock.advance(STALL_CHECK_MS);
    t.notOk(asking.makeRoom(20 * MIB));
  });
}

t.test('connections with unread ranges get a share, and are closed for others', async (t) => {
  const { clock, caller, newConnection } = await withValues(t, 24);
  const first = newConnection();
  const second = newConnection();
  const statuses = [];
  for (const { call } of [first, first, first, first, second, second]) {
    statuses.push(await statusOf(call(KV.range, { ...BIG, revision: 25 as Revision })));
  }
  t.same(statuses, ['0', '0', '0', '8', '0', '8']);
  t.equal((await caller.ask(KV.range, { key: utf8('big/1') })).count, 1);
  const closed = new Promise((resolve) => first.session.once('close', resolve));
  clock.advance(2 * STALL_CHECK_MS);
  t.equal((await caller.ask(KV.range, BIG)).kvs.length, 24);
  await closed;
});

t.test('a connection above its share still has its small requests served', async (t) => {
  const { call } = (await withValues(t, 70)).newConnection();
  t.equal(await statusOf(call(KV.range, BIG)), '0');
  t.equal(await statusOf(call(KV.range, { key: utf8('big/1') })), '8');
  t.equal(await statusOf(call(KV.range, { key: utf8('small') })), '0');
  t.equal(await statusOf(call(KV.range, { ...BIG, keysOnly: true, limit: 5 })), '0');
});

t.test('a write over JSON that was applied does not get the status of overload', async (t) => {
  const { call, post } = (await withValues(t, 70)).newConnection();
  t.equal(await statusOf(call(KV.range, BIG)), '0');
  const body = JSON.stringify({ key: btoa('big/1'), prev_kv: true });
  t.match(await once(post('/v3/kv/put', 'application/json', body), 'response'), [
    { ':status': 200 },
  ]);
});

t.test('a JSON response counts once, and a range without room for it is rejected', async (t) => {
  const { memory, put, newConnection } = await withValues(t, 80);
  const body = JSON.stringify({ key: btoa('big/'), range_end: btoa('big0') });
  const ask = () => newConnection().post('/v3/kv/range', 'application/json', body);
  const stream = ask();
  t.match(await once(stream, 'response'), [{ ':status': 200 }]);
  t.equal(Math.round(memory.bytes / MIB), 27);
  t.match(JSON.parse(await text(stream)), { count: '80' });
  for (let i = 80; i < 100; i++) await put(`big/${i}`);
  t.match(await once(ask(), 'response'), [{ ':status': 429 }]);
});

t.test('the pages of unread range streams count too', async (t) => {
  const { memory, newConnection } = await withValues(t, 24);
  const { call } = newConnection();
  const statuses = new Set();
  for (let i = 0; i < 6; i++) statuses.add(await statusOf(call(KV.rangeStream, BIG)));
  t.same([[...statuses], memory.bytes < 24 * MIB], [['0', '8'], true]);
});

t.test('native clients that do not read share the budget, and lose no result', async (t) => {
  const world = new World(t.name);
  const { kv } = await world.store();
  const clock = new ManualClock();
  const memory = new ClientMemory({ bytesMax: 32 * MIB, clock });
  await world.serve('a', kv, { memory });
  const range = { start: BIG.key, end: BIG.rangeEnd };
  const healthy = world.client(['a']);
  for (let i = 0; i < 8; i++) {
    await world.run(healthy.optimisticPut(utf8(`big/${i}`), Buffer.alloc(MIB / 4), 0 as Revision));
  }
  const lists = [];
  for (const name of ['client2', 'client3', 'client4']) {
    const client = world.client(['a']);
    await world.run(client.get(BIG.key));
    world.network.clog('a', name);
    lists.push(...Array.from({ length: 20 }, () => client.list(range)));
    await world.simulator.runFor(50);
  }
  t.ok(memory.bytes > 24 * MIB && memory.bytes < 33 * MIB, `${memory.bytes} bytes are held`);
  clock.advance(2 * STALL_CHECK_MS);
  t.equal((await world.run(healthy.list(range))).keyValues.length, 8);
  world.network.heal();
  const results = await world.run(Promise.all(lists));
  t.same([...new Set(results.map(({ keyValues }) => keyValues.length))], [8]);
  t.equal(memory.bytes, 0);
});
