/**
 * Many watches over the wire: what they share, what a slow one may hold, what ends one. Real
 * clients and servers on a simulated network and virtual time, a local store behind the server.
 */
import t from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import type { Link } from '../../base/ports/network';
import type { KeyValue, Revision, WatchBatch, WatchEvent } from '../kv';
import { readWatch } from '../test-support/watch-reader';
import { double, tap, World } from '../test-support/wire-world';
import { BACKLOG_BYTES_MAX, WIRE_LIMITS } from './flow-control';
import { KvServer } from './server/kv-server';
import { readServerFrame } from './codec/server-codec';
import type { ServedStore } from './server/watch-source';

const ALL = { start: new Uint8Array(0), end: undefined };
const NONE = 0 as Revision;

t.test('watches of one range with different start revisions miss nothing (S32)', async (t) => {
  const world = new World('apart');
  const { kv } = await world.store();
  await world.serve('a', kv);
  const count = 700;
  // Together more than the store reads at a time.
  const value = new Uint8Array(1_800);
  const keys = Array.from({ length: count }, (_, i) => utf8(`${i}`));
  await world.run(Promise.all(keys.map((key) => kv.optimisticPut(key, value, NONE))));
  const client = world.client(['a']);
  const revisionsFrom = async (startRevision: number): Promise<readonly number[]> => {
    const watch = client.watch(ALL, { startRevision: startRevision as Revision });
    const revisions: number[] = [];
    for await (const batch of watch) {
      if (batch.kind !== 'events') continue;
      revisions.push(...batch.events.map(({ keyValue }) => keyValue.modRevision));
      if (batch.revision > count) break;
    }
    return revisions;
  };
  const starts = [2, 300, 450];
  const received = await world.run(Promise.all(starts.map(revisionsFrom)));
  for (const [i, start] of starts.entries()) {
    const expected = Array.from({ length: count + 2 - start }, (_, at) => start + at);
    t.same(received[i], expected, `from ${start}`);
  }
});

/** Counts how often events are encoded: nothing else reads the version of a key. */
function countEncodings(kv: ServedStore): { kv: ServedStore; encoded: () => number } {
  let encoded = 0;
  const counting = new Map<WatchEvent, WatchEvent>();
  const shown = (event: WatchEvent): WatchEvent => {
    let known = counting.get(event);
    if (known === undefined) {
      const { version, ...rest } = event.keyValue;
      const keyValue: KeyValue = {
        ...rest,
        get version() {
          encoded += 1;
          return version;
        },
      };
      known = { ...event, keyValue };
      counting.set(event, known);
    }
    return known;
  };
  const openWatch: ServedStore['openWatch'] = (range, start, sink, filter) => {
    const offer = (batch: WatchBatch): boolean =>
      sink.offer(batch.kind === 'events' ? { ...batch, events: batch.events.map(shown) } : batch);
    return kv.openWatch(range, start, { offer, end: (error) => sink.end(error) }, filter);
  };
  return { kv: double(kv, { openWatch }), encoded: () => encoded };
}

t.test('an event is encoded once for all watches that get it in one form', async (t) => {
  const world = new World('shared encoding');
  const { kv } = await world.store();
  const counting = countEncodings(kv);
  await world.serve('a', counting.kv);
  await world.run(kv.optimisticPut(utf8('a1'), utf8('0'), NONE));
  const clients = [world.client(['a']), world.client(['a'])];
  const ranges = [ALL, { start: utf8('a'), end: utf8('b') }, { start: utf8('a1'), end: undefined }];
  const startRevision = 2 as Revision;
  const watches = clients.flatMap((client) =>
    ranges.flatMap((range) =>
      Array.from({ length: 10 }, () => readWatch(client.watch(range, { startRevision }))),
    ),
  );
  for (const watch of watches) t.equal((await world.run(watch.next())).revision, 2);
  const old = counting.encoded();
  t.ok(old <= clients.length, `${old} times for each time that history was read`);
  await world.run(kv.optimisticPut(utf8('a1'), utf8('1'), startRevision));
  for (const watch of watches) t.equal((await world.run(watch.next())).revision, 3);
  t.equal(counting.encoded(), old + 1);
  const bare = clients.map((client) => readWatch(client.watch(ALL, { noPrevious: true })));
  await world.run(Promise.all(clients.map((client) => client.currentRevision())));
  await world.run(kv.optimisticPut(utf8('a1'), utf8('2'), 3 as Revision));
  for (const watch of [...watches, ...bare]) t.equal((await world.run(watch.next())).revision, 4);
  t.equal(counting.encoded(), old + 3, 'once more for those without previous values');
});

t.test('events travel once to all watches of a range on a connection', async (t) => {
  const world = new World('shared events');
  const { kv } = await world.store();
  await world.serve('a', kv);
  const events: number[] = [];
  const client = world.client(['a'], (own) =>
    tap(own, (frame) => {
      for (const { body } of readServerFrame(frame)) {
        if (body.kind === 'events') events.push(body.watchIds.length);
      }
    }),
  );
  const watches = Array.from({ length: 100 }, () => readWatch(client.watch(ALL)));
  await world.run(client.currentRevision());
  const keys = Array.from({ length: 20 }, (_, i) => utf8(`k${i}`));
  await world.run(Promise.all(keys.map((key) => client.optimisticPut(key, utf8('1'), NONE))));
  for (const watch of watches) {
    for (let i = 0; i < keys.length; i++) {
      const { revision } = await world.run(watch.next());
      if (revision !== i + 2) t.fail(`received revision ${revision} as number ${i}`);
    }
  }
  t.ok(events.length > 0 && events.every((count) => count === watches.length));
});

t.test('thousands of watches share a connection, and each gets only its events', async (t) => {
  const world = new World('thousands');
  const { kv } = await world.store();
  await world.serve('a', kv);
  const client = world.client(['a']);
  const count = 5_000;
  const name = (i: number): string => `k${String(i).padStart(5, '0')}`;
  const watches = Array.from({ length: count }, (_, i) =>
    client.watch({ start: utf8(name(i)), end: utf8(`${name(i)}~`) }),
  );
  const revisions = await world.run(Promise.all(watches.map((watch) => watch.requestProgress())));
  t.ok(revisions.every((revision) => revision === 1));
  for (let i = 0; i < count; i += 100) {
    const operations = Array.from({ length: 100 }, (_, j) => ({
      kind: 'put' as const,
      key: utf8(`${name(i + j)}/x`),
      value: utf8(name(i + j)),
      leaseId: '0000000000000000',
      withPrevious: false,
    }));
    await world.run(kv.txn({ compare: [], success: operations, failure: [] }));
  }
  for (const [i, watch] of watches.entries()) {
    const { events } = await world.run(readWatch(watch).next());
    const expected = `put ${name(i)}/x=${name(i)} was undefined`;
    if (events.join() !== expected) t.fail(`watch ${i} received ${events.join()}`);
  }
});

/** Serves `kv` as the replica `a`, and gives its ends of all links. */
async function serveWithLinks(world: World, kv: ServedStore): Promise<readonly Link[]> {
  const links: Link[] = [];
  const server = new KvServer({
    store: kv,
    clusterId: '00000000000000c1',
    memberId: '0000000000000001',
    health: { hasLeader: () => true, onChange: () => () => undefined },
    logger: nullLogger,
  });
  await world.network.of(world.simulator.process('a')).listen('a:1', (link) => {
    links.push(link);
    return server.accept(link);
  });
  return links;
}

t.test('the memory that a replica holds for slow readers is bounded (S38)', async (t) => {
  const world = new World('bytes held');
  const { kv } = await world.store();
  const links = await serveWithLinks(world, kv);
  const stuck = world.client(['a']);
  const idle = world.client(['a']);
  // One reads nothing from its socket, one nothing from its watches.
  // Each has a range of its own, which holds all the keys: what they get is not shared.
  const ranges = Array.from({ length: 20 }, (_, i) => ({ ...ALL, start: new Uint8Array(i) }));
  const watches = [stuck, idle].flatMap((client) => ranges.map((range) => client.watch(range)));
  await world.run(Promise.all(watches.map((watch) => watch.requestProgress())));
  world.network.clog('a', 'client1');
  const value = new Uint8Array(100_000);
  let heldMax = 0;
  for (let i = 0; i < 100; i++) {
    await world.run(kv.optimisticPut(utf8(`${i}`), value, NONE));
    heldMax = Math.max(heldMax, ...links.map((link) => link.bufferedBytes));
  }
  const limit = BACKLOG_BYTES_MAX.events + 2 * value.length;
  t.ok(heldMax > BACKLOG_BYTES_MAX.events / 2, `${heldMax} bytes: the link was full`);
  t.ok(heldMax < limit, `of ${40 * 100 * value.length} at most ${heldMax} bytes were held`);
  world.network.heal();
  const slow = readWatch(watches[0]!);
  for (let i = 0; i < 100; i++) {
    const { revision } = await world.run(slow.next());
    if (revision !== i + 2) t.fail(`received ${revision} after ${i + 1}`);
  }
});

/** Puts keys of 100 KB and deletes all of them in one revision, which is returned. */
async function deleteMany(world: World, kv: ServedStore, keys: number): Promise<Revision> {
  const value = new Uint8Array(100_000);
  for (let i = 0; i < keys; i++) {
    await world.run(kv.optimisticPut(utf8(`k${1_000 + i}`), value, NONE));
  }
  const all = { kind: 'deleteRange', range: ALL, withPrevious: false } as const;
  return (await world.run(kv.txn({ compare: [], success: [all], failure: [] }))).revision;
}

t.test('a large revision comes in fragments on request, each event once (S32)', async (t) => {
  const world = new World('fragments');
  const { kv } = await world.store();
  const { process } = await world.serve('a', kv);
  await world.serve('b', kv);
  const startRevision = await deleteMany(world, kv, 100);
  const client = world.client(['a', 'b']);
  const iterator = client.watch(ALL, { startRevision, fragments: true })[Symbol.asyncIterator]();
  const next = async (): Promise<WatchBatch> => {
    const step = await world.run(iterator.next());
    if (step.done === true) throw new Error('the watch has ended');
    return step.value;
  };
  const keys: string[] = [];
  let count = 0;
  for (let more = true; more; count++) {
    const batch = await next();
    if (batch.kind === 'progress') throw new Error('progress in the middle of a revision');
    if (batch.revision !== startRevision) t.fail(`received revision ${batch.revision}`);
    for (const { keyValue } of batch.events) keys.push(fromUtf8(keyValue.key));
    more = batch.more === true;
    // The next replica begins with the first event again.
    if (count === 3) process.kill();
  }
  t.ok(count > 15, `${count} fragments`);
  t.same(
    keys,
    Array.from({ length: 100 }, (_, i) => `k${1_000 + i}`),
  );
  await world.run(kv.optimisticPut(utf8('next'), utf8(''), NONE));
  t.equal((await next()).revision, startRevision + 1);
  const whole = readWatch(client.watch(ALL, { startRevision }));
  t.equal((await world.run(whole.next())).events.length, 100, 'others get it as one');
});

t.test('a large revision waits for its readers part by part (S38)', async (t) => {
  const world = new World('large revision');
  const { kv } = await world.store();
  const links = await serveWithLinks(world, kv);
  const startRevision = await deleteMany(world, kv, 200);
  let received = 0;
  const idle = world.client(['a'], (own) => tap(own, (frame) => (received += frame.length)));
  const stuck = world.client(['a']);
  await world.run(Promise.all([idle, stuck].map((client) => client.currentRevision())));
  world.network.clog('a', 'client2');
  idle.watch(ALL, { startRevision, fragments: true });
  const watch = readWatch(stuck.watch(ALL, { startRevision }));
  let heldMax = 0;
  for (let i = 0; i < 50; i++) {
    await world.simulator.runFor(20);
    heldMax = Math.max(heldMax, ...links.map((link) => link.bufferedBytes));
  }
  const { watchWindowBytes, eventsPartBytes } = WIRE_LIMITS;
  t.ok(heldMax > BACKLOG_BYTES_MAX.events / 2, `${heldMax} bytes: the link was full`);
  t.ok(
    heldMax < BACKLOG_BYTES_MAX.events + 2 * eventsPartBytes,
    `of 20 MB ${heldMax} bytes were held`,
  );
  t.ok(
    received > 0 && received < watchWindowBytes + eventsPartBytes,
    `${received} bytes were sent`,
  );
  world.network.heal();
  t.equal((await world.run(watch.next())).events.length, 200);
});

t.test('an invalid watch ends with the reason, and its connection survives (S37)', async (t) => {
  const world = new World('refused');
  const { kv } = await world.store();
  await world.serve('a', kv);
  const client = world.client(['a']);
  const nothing = { start: utf8('b'), end: utf8('a') };
  await t.rejects(world.run(readWatch(client.watch(nothing)).next()), { code: 'STORE_INVALID' });
  // Bypasses the client's own validation, as another client might.
  const ended: string[] = [];
  const watch = { startRevision: NONE, filter: {} };
  const sink = { offer: () => true, end: ({ code }: { code: string }) => ended.push(code) };
  kv.openWatch(nothing, watch.startRevision, sink).close();
  t.same(ended, ['STORE_INVALID']);
  t.equal(await world.run(client.currentRevision()), 1);
});

t.test('idle watches get a progress notification every ten minutes (S34)', async (t) => {
  const world = new World('idle');
  const { kv } = await world.store();
  await world.serve('a', kv);
  const client = world.client(['a']);
  const watches = ['x', 'y'].map((key) => client.watch({ start: utf8(key), end: utf8(`${key}~`) }));
  await world.run(client.optimisticPut(utf8('a'), utf8(''), NONE));
  const startMs = world.simulator.nowMs;
  for (const watch of watches) {
    const told = watch[Symbol.asyncIterator]().next();
    t.same(await world.run(told, 700_000), {
      value: { kind: 'progress', revision: 2 },
      done: false,
    });
  }
  const minutes = (world.simulator.nowMs - startMs) / 60_000;
  t.ok(minutes > 8.9 && minutes < 11.1, `after ${minutes.toFixed(1)} min`);
});
