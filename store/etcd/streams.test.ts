/** Streams and connections of the etcd API: watches, bad input, memory limits and plain HTTP. */
import { EventEmitter, once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Stream } from 'node:http2';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import t from 'tap';
import { destroyLater } from '../../base/test-support/destroy-later';
import { utf8 } from '../../base/encoding/bytes';
import { isLongRun } from '../../base/test-support/run-size';
import { EMPTY_AUTH_TABLE } from '../auth';
import type { Revision } from '../kv';
import { ALL_KEYS, EtcdCaller, idOf, withEtcd } from '../test-support/etcd-member';
import type { LeaderHealth, ServedStore } from '../wire';
import { frameMessage, MessageReader } from './grpc';
import {
  Cluster,
  Election,
  KV,
  Lease,
  Lock,
  Maintenance,
  Watch,
  type Method,
  type Of,
} from './proto';

type WatchResponse = Of<typeof Watch.watch.response>;
type WatchCall = ClientDuplexStream<object, WatchResponse>;

const NO_WATCH = 'ffffffffffffffff';

/** Returns a function that reads the stream's next response. */
function answersOf(call: WatchCall): () => Promise<WatchResponse> {
  const answers = call[Symbol.asyncIterator]() as AsyncIterator<WatchResponse>;
  return async () => (await answers.next()).value as WatchResponse;
}

t.test('watches: IDs, filters, previous values, stream progress and cancellation', async (t) => {
  const { caller } = await withEtcd(t);
  const call = caller.open(Watch.watch) as WatchCall;
  const next = answersOf(call);
  const key = utf8('a');
  const put = (): Promise<unknown> => caller.ask(KV.put, { key, value: utf8('x') });
  call.write({ createRequest: { ...ALL_KEYS, prevKv: true } });
  t.match(await next(), { created: true, watchId: idOf(0), header: { revision: 1 } });
  call.write({ createRequest: { key, filters: [0], watchId: idOf(7) } });
  t.match(await next(), { created: true, watchId: idOf(7) });
  await put();
  t.match(await next(), {
    watchId: idOf(0),
    events: [{ type: 0, kv: { key }, prevKv: undefined }],
  });
  call.write({ progressRequest: {} });
  t.match(await next(), { watchId: NO_WATCH, header: { revision: 2 }, events: { length: 0 } });
  await caller.ask(KV.deleteRange, { key });
  const both = [await next(), await next()].sort((a, b) => (a.watchId < b.watchId ? -1 : 1));
  t.match(both, [
    { watchId: idOf(0), events: [{ type: 1, kv: { modRevision: 3 }, prevKv: { key } }] },
    { watchId: idOf(7), events: [{ type: 1, prevKv: undefined }] },
  ]);
  for (const [wrong, cancelReason] of [
    [{ key, watchId: idOf(7) }, 'mvcc: duplicate watch ID provided on the WatchStream'],
    [{ key: utf8('b'), rangeEnd: utf8('a') }, 'mvcc: watcher range is empty'],
    [{ key, startRevision: -1 }, 'etcdserver: mvcc: required revision has been compacted'],
  ] as const) {
    call.write({ createRequest: wrong });
    const ended = { watchId: NO_WATCH, created: true, canceled: true, cancelReason };
    t.match(await next(), ended, cancelReason);
  }
  call.write({ cancelRequest: { watchId: idOf(99) } });
  call.write({ cancelRequest: { watchId: idOf(7) } });
  t.match(await next(), { watchId: idOf(7), canceled: true, compactRevision: 0 });
  await put();
  await next();
  await caller.ask(KV.compact, { revision: 4 as Revision });
  call.write({ createRequest: { key, startRevision: 2 } });
  const created = await next();
  t.match(created, { created: true, canceled: false });
  t.match(await next(), { watchId: created.watchId, canceled: true, compactRevision: 4 });
  call.cancel();
  call.on('error', () => undefined);
});

t.test('an event at the compact revision has no previous value', async (t) => {
  const { caller } = await withEtcd(t);
  const key = utf8('a');
  for (const value of '234') await caller.ask(KV.put, { key, value: utf8(value) });
  await caller.ask(KV.compact, { revision: 3 as Revision });
  const call = caller.open(Watch.watch) as WatchCall;
  const next = answersOf(call);
  call.write({ createRequest: { key, startRevision: 3, prevKv: true } });
  const previous = [];
  while (previous.length < 2) {
    previous.push(...(await next()).events.map(({ prevKv }) => prevKv?.modRevision));
  }
  t.strictSame(previous, [undefined, 3]);
  call.cancel();
  call.on('error', () => undefined);
});

t.test('a paused reader blocks no other client, and misses no event', async (t) => {
  const { caller, address } = await withEtcd(t);
  const slow = new EtcdCaller(address);
  t.teardown(() => slow.close());
  const call = slow.open(Watch.watch) as WatchCall;
  const next = answersOf(call);
  call.write({ createRequest: { ...ALL_KEYS, fragment: true } });
  await next();
  call.pause();
  // Several times what a stream holds for a reader.
  const count = 32;
  const value = new Uint8Array(256 * 1024);
  for (let i = 0; i < count; i++) await caller.ask(KV.put, { key: utf8('a'), value });
  const revisions: number[] = [];
  while (revisions.length < count) {
    for (const { kv } of (await next()).events) revisions.push(kv?.modRevision ?? 0);
  }
  t.same(
    revisions,
    Array.from({ length: count }, (_, i) => i + 2),
  );
  call.on('error', () => undefined);
  call.cancel();
});

t.test(
  'a call that requires a leader is rejected without one, and a stream ends when it is lost',
  async (t) => {
    let isLed = false;
    const listeners = new Set<(hasLeader: boolean) => void>();
    const health: LeaderHealth = {
      hasLeader: () => isLed,
      onChange: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    };
    const { caller } = await withEtcd(t, { health, knowsLeader: () => false });
    const wanted = { hasleader: 'true' };
    const noLeader = { code: 14, details: 'etcdserver: no leader' };
    for (const service of [KV, Lease, Cluster, Maintenance, Lock, Election, Watch]) {
      for (const method of Object.values(service) as Method<'duplex', object, object>[]) {
        t.match(await once(caller.open(method, wanted).resume(), 'error'), [noLeader], method.path);
      }
    }
    t.equal(listeners.size, 0, 'nothing is left of them');
    await caller.ask(KV.put, { key: utf8('office/1') });
    // From here on, an election is in progress.
    isLed = true;
    await t.resolves(caller.ask(KV.put, { key: utf8('a') }, wanted));
    const ordinary = caller.open(Lease.keepAlive);
    const required = caller.open(Lease.keepAlive, wanted);
    const streams = [
      caller.open(Watch.watch, wanted).end({ createRequest: ALL_KEYS }),
      caller.open(Election.observe, wanted).end({ name: utf8('office') }),
      required,
      ordinary,
    ];
    for (const stream of [required, ordinary]) stream.write({ leaseId: idOf(1) });
    await Promise.all(streams.map((stream) => once(stream, 'data')));
    const failures = streams.slice(0, 3).map((stream) => once(stream, 'error'));
    for (const listener of listeners) listener(false);
    t.match(await Promise.all(failures), [[noLeader], [noLeader], [noLeader]]);
    ordinary.end({ leaseId: idOf(2) });
    t.match(await once(ordinary, 'data'), [{ leaseId: idOf(2) }], 'other streams go on');
  },
);

t.test('a unary call that requires a leader waits for the result of an election', async (t) => {
  const listeners = new Set<(hasLeader: boolean) => void>();
  const health: LeaderHealth = {
    hasLeader: () => true,
    onChange: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const reads = new EventEmitter();
  let compactions = 0;
  const store: object = {
    auth: () => EMPTY_AUTH_TABLE,
    currentRevision: () => new Promise((resolve, reject) => reads.emit('read', resolve, reject)),
    compact: () => Promise.resolve({ revision: ++compactions }),
  };
  const { caller } = await withEtcd(t, {
    health,
    store: store as ServedStore,
    knowsLeader: () => false,
  });
  const ask = async (decide: (confirm: () => void, fail: () => void) => void): Promise<unknown> => {
    reads.once('read', decide);
    return caller.ask(KV.compact, {}, { hasleader: 'true' });
  };
  const loseLeader = (confirm: () => void): void => {
    for (const listener of listeners) listener(false);
    confirm();
  };
  await t.rejects(ask(loseLeader), /no leader/);
  await t.rejects(
    ask((_, fail) => fail()),
    /no leader/,
  );
  await t.resolves(ask((confirm) => confirm()));
  t.equal(compactions, 1, 'a rejected call has no effect');
  t.equal(listeners.size, 0);
});

t.test('bad input gets a specific status, and the server survives', async (t) => {
  const { caller, address } = await withEtcd(t);
  const session = connectHttp2(`http://${address}`);
  t.teardown(() => destroyLater(session));
  const send = (path: string, body: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const head = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
      const stream = session.request(head);
      const done = (headers: Readonly<Record<string, unknown>>): void => {
        const { 'grpc-status': status, 'grpc-message': message } = headers;
        if (status !== undefined) resolve(`${status as string} ${message as string}`);
      };
      stream.on('response', done);
      stream.on('trailers', done);
      stream.on('error', reject);
      stream.resume();
      stream.end(Buffer.from(body, 'hex'));
    });
  t.equal(await send('/etcdserverpb.KV/None', ''), '12 unknown method /etcdserverpb.KV/None');
  t.match(
    await send(`/${'é'.repeat(30_000)}`, ''),
    /^12 unknown method/,
    'which has no room for it',
  );
  t.match(await send(KV.put.path, '0000200001'), /^8 grpc: received message larger than max/);
  t.match(await send(KV.put.path, '0100000000'), /^12 grpc: compressed/);
  t.match(await send(KV.put.path, '00000000020aff'), /^13 grpc: error unmarshalling request/);
  t.match(await send(KV.put.path, ''), /^13 grpc: expected one request message, received none/);
  t.match(await send(KV.put.path, '00000000030a0161'.repeat(2)), /^13 .*received several/);
  t.match(await caller.ask(KV.range, ALL_KEYS), { count: 0 }, 'and none of them was done');
  const cut = session.request({ ':method': 'POST', ':path': KV.put.path, 'content-type': 'x' });
  cut.on('error', () => undefined);
  cut.close();
  await t.resolves(caller.ask(KV.range, ALL_KEYS));
});

t.test('unread responses stay within the memory limit', async (t) => {
  const { caller, address } = await withEtcd(t, {}, 8 * 1024 * 1024);
  const value = new Uint8Array(1024 * 1024);
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f'])
    await caller.ask(KV.put, { key: utf8(key), value });
  const session = connectHttp2(`http://${address}`);
  t.teardown(() => destroyLater(session));
  const head = { ':method': 'POST', 'content-type': 'application/grpc' };
  const ask = (): ClientHttp2Stream => {
    const stream = session.request({ ...head, ':path': KV.range.path });
    stream.on('error', () => undefined);
    stream.end(frameMessage(KV.range.request, ALL_KEYS));
    return stream;
  };
  const unread = ask();
  await once(unread, 'response');
  const refused = ask().resume();
  const [trailers] = (await once(refused, 'response')) as [Record<string, string>];
  t.match(trailers, { 'grpc-status': '8', 'grpc-message': 'etcdserver: too many requests' });
  const body = '{"key": "AA==", "range_end": "AA=="}';
  const json = await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body });
  t.match([json.status, await json.json()], [429, { code: 8 }]);
  await t.resolves(caller.ask(KV.put, { key: utf8('g') }), 'small ones are served');
  await destroyLater(unread);
  // The server notices the disconnect later than the client.
  const isRefused = async (): Promise<boolean> => {
    const [headers] = (await once(ask().resume(), 'response')) as [Record<string, string>];
    return headers['grpc-status'] !== undefined;
  };
  while (await isRefused()) continue;
});

t.test('incomplete requests stay within the memory limit', async (t) => {
  const { address } = await withEtcd(t, {}, 4 * 1024 * 1024);
  const session = connectHttp2(`http://${address}`);
  t.teardown(() => destroyLater(session));
  const head = { ':method': 'POST', ':path': KV.put.path, 'content-type': 'application/grpc' };
  const responses = [1, 2, 3, 4].map(() => {
    const stream = session.request(head);
    // A message of 1.5 MiB whose last byte never comes.
    stream.write(Buffer.from('0000180000', 'hex'));
    stream.write(new Uint8Array(0x180000 - 1));
    return once(stream, 'response');
  });
  t.match(await Promise.race(responses), [
    { 'grpc-status': '8', 'grpc-message': 'etcdserver: too many requests' },
  ]);
});

t.test('JSON requests and unused bodies stay within the memory limit', async (t) => {
  const { caller, address } = await withEtcd(t, {}, 4 * 1024 * 1024);
  // Responses are not read, so the requests last as long as the connection.
  const session = connectHttp2(`http://${address}`, { settings: { initialWindowSize: 0 } });
  t.teardown(() => destroyLater(session));
  const post = (path: string, body: Uint8Array): ClientHttp2Stream => {
    const stream = session.request({ ':method': 'POST', ':path': path });
    stream.on('error', () => undefined);
    stream.write(body);
    return stream;
  };
  const streams = [1, 2, 3].map(() => post('/v3/kv/put', new Uint8Array(2 * 1024 * 1024)));
  const refused = await Promise.race(streams.map((stream) => once(stream, 'response')));
  t.match(refused, [{ ':status': 429 }], 'there is no room for all of them');
  // Larger than the flow control window, so it completes only if the server discards it.
  const unwanted = post('/nothing', new Uint8Array(1024 * 1024));
  unwanted.end();
  await once(unwanted, 'finish');
  await t.resolves(caller.ask(KV.put, { key: utf8('a') }));
});

t.test('a stream with very many idle watches stays responsive', async (t) => {
  const { caller, address } = await withEtcd(t);
  const count = isLongRun ? 100_000 : 10_000;
  const session = connectHttp2(`http://${address}`);
  t.teardown(() => destroyLater(session));
  const head = { ':method': 'POST', ':path': Watch.watch.path, 'content-type': 'application/grpc' };
  const stream = session.request(head);
  const reader = new MessageReader(1_000);
  const answers: WatchResponse[] = [];
  let created = 0;
  stream.on('data', (piece: Buffer) => {
    for (const bytes of reader.push(piece)) {
      const answer = Watch.watch.response.decode(bytes);
      if (answer.created) created += 1;
      else answers.push(answer);
    }
  });
  const requests = Array.from({ length: count }, (_, i) =>
    frameMessage(Watch.watch.request, { createRequest: { key: utf8(`key ${i}`) } }),
  );
  stream.write(Buffer.concat(requests));
  while (created < count) await once(stream, 'data');
  await caller.ask(KV.put, { key: utf8('key 77') });
  while (answers.length < 1) await once(stream, 'data');
  t.match(answers, [{ watchId: idOf(77), events: [{ kv: { key: utf8('key 77') } }] }]);
  stream.write(frameMessage(Watch.watch.request, { progressRequest: {} }));
  while (answers.length < 2) await once(stream, 'data');
  t.match(answers[1], { watchId: NO_WATCH, header: { revision: 2 } });
});

t.test(
  'a failure in the gateway is an error response, and does not crash the member',
  async (t) => {
    const { address } = await withEtcd(t, {
      clusterId: 'no id, and so no number',
      pages: () => Promise.reject(new Error('the state is closed')),
    });
    const body = JSON.stringify({ key: 'YQ==' });
    const answer = await fetch(`http://${address}/v3/kv/range`, { method: 'POST', body });
    t.match([answer.status, await answer.json()], [500, { code: 2 }]);
    const page = await fetch(`http://${address}/metrics`);
    t.match([page.status, await page.json()], [500, { message: 'Error: the state is closed' }]);
  },
);
