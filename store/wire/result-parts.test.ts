/** A large result arrives in parts, and the caller sees it whole. */
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Link, Network } from '../../base/ports/network';
import { ManualClock } from '../../base/test-support/manual-clock';
import { ClientMemory, STALL_CHECK_MS } from '../client-memory';
import { startCluster } from '../client/values/test-support';
import type { KeyValue, Operation, Revision, Txn, TxnResult } from '../kv';
import { withLocalKeys } from '../replica/leases/leader-leases';
import { double, World } from '../test-support/wire-world';
import { readServerFrame } from './codec/server-codec';
import { loneShare } from '../test-support/etcd-member';
import { callLease } from './lease-calls';
import { joinResult, PART_BYTES, splitResult, type ResultPart } from './result-parts';
import { HeldResponses } from './server/held-responses';
import { SplitResponses } from './server/split-responses';
import type { ServedStore } from './server/watch-source';

const NONE = 0 as Revision;
const MIB = 1024 * 1024;
const ALL = { start: new Uint8Array(0), end: undefined };
const TAKE_ALL = txnOf({ kind: 'deleteRange', range: ALL, withPrevious: true });

function txnOf(...success: Operation[]): Txn {
  return { compare: [], success, failure: [] };
}

function putOf(key: string, value: Uint8Array, leaseId = NO_ID): Operation {
  return { kind: 'put', key: utf8(key), value, leaseId, withPrevious: false };
}

function pairOf(key: string, bytes: number): KeyValue {
  const numbers = { createRevision: NONE, modRevision: NONE, version: 1, leaseId: NO_ID };
  return { key: utf8(key), value: Buffer.alloc(bytes, key), ...numbers };
}

function deletionOf(previous: readonly KeyValue[]): TxnResult {
  const results = [{ kind: 'deleteRange', deleted: previous.length, previous }] as const;
  return { revision: NONE, succeeded: true, results };
}

function previousOf({ results: [result] }: TxnResult): readonly KeyValue[] {
  return result?.kind === 'deleteRange' ? result.previous : [];
}

function hasPart(frame: Uint8Array): boolean {
  return readServerFrame(frame).some(({ body }) => body.kind === 'resultPart');
}

/** A served store with `count` values of 1 MiB. */
async function filled(name: string, count: number) {
  const world = new World(name);
  const { kv } = await world.store();
  for (let i = 0; i < count; i++) await world.run(kv.txn(txnOf(putOf(`${i}`, Buffer.alloc(MIB)))));
  await world.serve('a', kv);
  return { world, kv };
}

/** Delivers one frame a second. With `partsMax`, each link breaks after so many parts. */
function slowly(world: World, partsMax = Infinity): (own: Network) => Network {
  return (own) => ({
    listen: (...given) => own.listen(...given),
    dial: (address, protocol, handler) => {
      let parts = 0;
      const link: Link = own.dial(address, protocol, {
        onClose: (reason) => handler.onClose(reason),
        onFrame: (frame) => {
          const copy = Uint8Array.from(frame);
          if (hasPart(copy)) parts += 1;
          const isBroken = parts > partsMax;
          world.simulator.schedule(parts * 1_000, () =>
            isBroken ? link.close(1006, 'broken') : handler.onFrame(copy),
          );
        },
      });
      return link;
    },
  });
}

t.test('every pair returns to its own operation, at any depth', (t) => {
  const inner: TxnResult = {
    revision: NONE,
    succeeded: false,
    results: [
      { kind: 'put', previous: undefined },
      { kind: 'put', previous: pairOf('b', MIB) },
      { kind: 'range', keyValues: [pairOf('c', 1), pairOf('d', MIB)], more: true, count: 9 },
    ],
  };
  const { results } = deletionOf(['e', 'f', 'g'].map((key) => pairOf(key, 200_000)));
  const all = [...results, { kind: 'txn', result: inner } as const, ...results];
  const body = { kind: 'txn', result: { ...inner, results: all } } as const;
  const { parts = [], response = body } = splitResult(body) ?? {};
  const sent = parts.map(({ part }) => part);
  t.equal(sent.map(({ operation }) => operation).join(''), '0023344');
  t.equal(splitResult(response), undefined, 'the response is small');
  t.ok(isDeepStrictEqual(joinResult(sent, response), body));
  t.throws(() => joinResult(sent.toReversed(), response), RangeError);
  t.throws(() => joinResult(sent, { kind: 'pong' }), RangeError);
  t.end();
});

t.test('a user gets a large delete through a follower that then crashes', async (t) => {
  const { cluster, leader, follower, run, connect } = await startCluster(t);
  const writer = connect('eve', [leader.address]);
  const keys = Array.from({ length: 17 }, (_, i) => `/own/${10 + i}`);
  for (const key of keys) await run(writer.put(key, Buffer.alloc(MIB, key)));
  const eve = connect('eve', [follower.address]);
  await run(eve.put('/own/session', ''));
  const store = follower.replica!.kv;
  const before = store.localRevision();
  // The member has applied the delete and begun to respond, but its frames do not leave.
  cluster.network.clog(follower.process!.name, eve.process.name);
  const taking = eve.delete({ start: '/own/1', end: '/own/3' }, { withPrevious: true });
  await cluster.simulator.runUntil('applied', () => store.localRevision() > before);
  await cluster.simulator.runFor(100);
  cluster.kill(follower);
  cluster.network.heal();
  await cluster.start(follower);
  const { previous, revision } = await run(taking);
  t.equal(revision, before + 1);
  t.same(
    previous.map(({ key, value }) => value.equals(Buffer.alloc(MIB, key)) && String(key)),
    keys,
  );
});

t.test('a write whose result is cut off gets all of it from the repeat', async (t) => {
  const { world } = await filled(t.name, 4);
  let links = 0;
  const network = (own: Network): Network => ({
    listen: (...given) => own.listen(...given),
    dial: (...given) => (links++ === 0 ? slowly(world, 2)(own) : own).dial(...given),
  });
  const result = await world.run(world.client(['a'], network).txn(TAKE_ALL));
  t.equal(
    previousOf(result)
      .map(({ key }) => fromUtf8(key))
      .join(''),
    '0123',
  );
  t.equal(links, 2);
});

t.test('the timeout of a write waits while its result arrives', async (t) => {
  const { world } = await filled(t.name, 14);
  const client = world.client(['a'], slowly(world));
  const taking = client.txn(TAKE_ALL);
  await world.simulator.runFor(100);
  const behind = client.txn(txnOf(putOf('behind', utf8(''))));
  t.equal(previousOf(await world.run(taking, 60_000)).length, 14);
  t.equal((await world.run(behind)).succeeded, true);
});

t.test('a result that no link carries to its end does time out', async (t) => {
  const { world } = await filled(t.name, 3);
  const taking = world.client(['a'], slowly(world, 2)).txn(TAKE_ALL);
  await t.rejects(world.run(taking, 120_000), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
});

t.test('parts leave as the link drains, and a result without room is dropped', (t) => {
  const link = { bufferedBytes: 0 };
  const queue = new SplitResponses(link, loneShare(64 * MIB));
  const ends: string[] = [];
  const outlet = {
    writePart: ({ keyValues }: ResultPart) => void (link.bufferedBytes += keyValues.length * MIB),
    finish: (response: { kind: string } | Error) =>
      void ends.push(response instanceof Error ? response.message : response.kind),
  };
  const add = (bytes: number): void => {
    const pairs = Array<KeyValue>(bytes / MIB).fill(pairOf('k', MIB));
    queue.add(splitResult({ kind: 'txn', result: deletionOf(pairs) })!, outlet);
  };
  add(72 * MIB);
  t.equal(link.bufferedBytes, 2 * PART_BYTES + MIB, 'one result may exceed the limit');
  add(MIB);
  queue.onDrain();
  t.equal(link.bufferedBytes, 2 * PART_BYTES + 2 * MIB, 'a busy link still takes one part');
  t.same(ends, []);
  while (ends.length < 2) {
    link.bufferedBytes = 0;
    queue.onDrain();
  }
  t.match(ends.splice(0), [/^txn$/, /^Result dropped/]);
  add(4 * MIB);
  add(4 * MIB);
  queue.close();
  t.same(ends, ['txn', 'txn'], 'a closed connection has no pending requests');
  t.end();
});

t.test('under a full budget, a reader that takes 1 MiB in 5 s keeps its connection', (t) => {
  const clock = new ManualClock();
  const memory = new ClientMemory({ bytesMax: 64 * MIB, clock });
  const open = (address: string) => memory.open({ address, close: () => undefined });
  const reader = open('reader');
  const asking = open('asking');
  const link = { bufferedBytes: 0 };
  const held = new HeldResponses(link, reader);
  const split = new SplitResponses(link, reader);
  const result = deletionOf(Array<KeyValue>(58).fill(pairOf('k', MIB)));
  split.add(splitResult({ kind: 'txn', result })!, {
    writePart: () => void (link.bufferedBytes += MIB),
    finish: () => undefined,
  });
  held.countLink();
  for (let i = 0; i < 20; i++) {
    link.bufferedBytes -= MIB;
    held.countLink();
    split.onDrain();
    held.countLink();
    clock.advance(STALL_CHECK_MS);
    t.notOk(asking.makeRoom(30 * MIB));
  }
  clock.advance(STALL_CHECK_MS);
  t.ok(asking.makeRoom(30 * MIB), 'until it stops reading');
  t.end();
});

t.test('a write whose result was dropped is repeated under its id', async (t) => {
  const world = new World(t.name);
  const { kv } = await world.store();
  const vast = deletionOf(Array<KeyValue>(500).fill(pairOf('k', MIB)));
  const small = deletionOf(Array<KeyValue>(4).fill(pairOf('k', MIB)));
  const repeats: unknown[] = [];
  const txn: ServedStore['txn'] = (_txn, attempt) => {
    repeats.push([attempt?.writeId?.sequence, attempt?.isRepeat === true]);
    return Promise.resolve(repeats.length === 2 ? vast : small);
  };
  await world.serve('a', double(kv, { txn }));
  const client = world.client(['a']);
  await world.run(client.grantLease(100));
  world.network.clog('a', 'client1');
  const both = Promise.all([client.txn(TAKE_ALL), client.txn(TAKE_ALL)]);
  await world.simulator.runFor(100);
  world.network.heal();
  t.same(
    (await world.run(both)).map((each) => previousOf(each).length),
    [4, 4],
  );
  t.same(repeats, [
    [2, false],
    [3, false],
    [3, true],
  ]);
});

t.test('the keys of a lease are those of one revision', async (t) => {
  const world = new World(t.name);
  const { kv } = await world.store();
  const { leaseId } = await world.run(kv.grantLease(600));
  const keyOf = (i: number): string => String(2_000 + i).padEnd(60_000);
  const attach = (i: number): Operation => putOf(keyOf(i), utf8(''), leaseId);
  const count = 270;
  for (let i = 1; i <= count; i++) await world.run(kv.txn(txnOf(attach(i))));
  let moves = 0;
  // Replaces the last key by a new first one, so that the lease always has as many.
  const move = (): Promise<unknown> => {
    const range = { key: utf8(keyOf(count - moves)) };
    const added = attach(-moves++);
    return kv.txn(txnOf({ kind: 'deleteRange', range, withPrevious: false }, added));
  };
  const leaseTimeToLive: ServedStore['leaseTimeToLive'] = async (...asked) => {
    await move();
    return kv.leaseTimeToLive(...asked);
  };
  await world.serve('a', double(kv, { leaseTimeToLive }));
  const lease = await world.run(world.client(['a']).leaseTimeToLive(leaseId, { withKeys: true }));
  t.equal(lease.keys.length, count);
  t.equal(lease.revision, kv.localRevision());
});

t.test('the keys of a lease name the revision at which they were read', async (t) => {
  const world = new World(t.name);
  const { kv } = await world.store();
  const { leaseId } = await world.run(kv.grantLease(600));
  const store = double(kv, {
    currentRevision: async () => {
      const revision = await kv.currentRevision();
      await kv.txn(txnOf(putOf('late', utf8(''), leaseId)));
      return revision;
    },
  });
  const lease = await world.run(
    withLocalKeys(store, { leaseId, withKeys: true }, () => kv.leaseTimeToLive(leaseId)),
  );
  t.same([lease.keys.map(fromUtf8), lease.revision], [['late'], kv.localRevision()]);
});

t.test('a lease with too many keys for one result is an error', async (t) => {
  const world = new World(t.name);
  const { kv } = await world.store();
  const keys = Array<Uint8Array>(256).fill(new Uint8Array(MIB));
  const lease = { revision: NONE, leaseId: NO_ID, ttlSeconds: 1, remainingSeconds: 1, keys };
  await world.serve('a', double(kv, { leaseTimeToLive: () => Promise.resolve(lease) }));
  const asking = world.client(['a']).leaseTimeToLive(NO_ID, { withKeys: true });
  await t.rejects(world.run(asking), { code: 'STORE_ANSWER_TOO_LARGE', message: /iterate/ });
  keys.pop();
  const body = {
    kind: 'leaseTimeToLive',
    leaseId: NO_ID,
    withKeys: true,
    atLeader: false,
  } as const;
  const leases = double(kv, { leaseTimeToLive: () => Promise.resolve(lease) });
  await t.resolves(callLease(leases, body), 'one key fewer');
});
