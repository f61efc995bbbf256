/** What a member keeps for the turns of its clients, and when they stop waiting. */
import { createHook } from 'node:async_hooks';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { STORE_LIMITS } from '../limits';
import { SimReplicas } from '../test-support/sim-replicas';
import { double, World } from '../test-support/wire-world';
import { claimTxn, HOLD_MS_MAX, LAPSE_MS, modesOf } from './claims';
import type { AbortableKvClient } from './client/kv-client';
import type { ServedStore } from './server/watch-source';
import { Turns } from './turns';

const key = utf8('key');

async function setUp(t: Test) {
  const world = new World(t.name);
  const { kv } = await world.store();
  const overrides: { txn?: ServedStore['txn'] } = {};
  const { server } = await world.serve('a', double(kv, overrides));
  const client = world.client(['a']);
  await world.run(client.get(key));
  let turns = 0;
  /** Takes a turn on a key of its own. */
  const start = async (by: AbortableKvClient = client) => {
    await world.run(by.get(key));
    const turn = by.takeTurn({ key: utf8(`turn ${++turns}`), otherKeys: [] })!;
    await world.run(turn.isGranted);
    const ask = (keys: Uint8Array[]) => turn.claim({ keys, holdMs: HOLD_MS_MAX });
    const claim = async (keys: Uint8Array[]) => (await world.run(ask(keys))).isGranted;
    return { ask, claim, end: turn.end };
  };
  return { world, kv, server, client, overrides, start };
}

function keysOf(prefix: string, length: number): Uint8Array[] {
  return Array.from({ length }, (_, i) => utf8(`${prefix}/${i}`));
}

t.test('a turn that ends early leaves its queue', async (t) => {
  const turns = new Turns();
  const first = turns.join('k');
  const second = turns.join('k');
  const third = turns.join('k');
  void second.started.promise.then(() => t.fail('it has started'));
  second.ended.resolve();
  first.ended.resolve();
  await t.resolves(third.started.promise);
});

t.test('a turn with too many keys, or too large ones, is not granted', async (t) => {
  const { world, client } = await setUp(t);
  const { operationsInAllMax, keyBytesMax } = STORE_LIMITS;
  for (const excess of [0, 1]) {
    const many = Array.from({ length: operationsInAllMax + excess }, () => key);
    const large = [new Uint8Array(2 * keyBytesMax - key.length + excess)];
    for (const otherKeys of [many, large]) {
      const turn = client.takeTurn({ key, otherKeys })!;
      t.equal(await world.run(turn.isGranted), excess === 0);
      turn.end();
    }
  }
});

t.test('a turn that has ended does not wait for a claim', async (t) => {
  const { world, kv, client } = await setUp(t);
  await world.run(client.txn(claimTxn({ keys: [key], isHeld: true, rank: 0 })));
  const request = { id: 'key', keys: modesOf({ keys: [key] }) };
  const released = new Promise<void>((resolve) => kv.turns.take(request, resolve)());
  await t.resolves(world.run(released, LAPSE_MS / 2));
});

t.test('a stored claim without a rank writes nothing, and lapses', async (t) => {
  const { world, kv } = await setUp(t);
  const before = kv.localRevision();
  const txn = claimTxn({ keys: [key], isHeld: true, rank: 0 });
  await world.run(kv.txn({ ...txn, compare: txn.compare.slice(0, 1) }));
  t.ok(kv.turns.isContended(key));
  await world.simulator.runFor(LAPSE_MS + 1);
  t.notOk(kv.turns.isContended(key));
  t.equal(kv.localRevision(), before);
});

t.test('a client waits for no turn at a member that has said goodbye', async (t) => {
  const { world, server, client } = await setUp(t);
  await world.run(client.txn(claimTxn({ keys: [key], isHeld: true, rank: 0 })));
  const turn = client.takeTurn({ key, otherKeys: [] })!;
  void server.drain(Promise.resolve());
  t.equal(await world.run(turn.isGranted), false);
});

t.test('a turn that has not started gets no claim', async (t) => {
  const { world, client } = await setUp(t);
  client.takeTurn({ key, otherKeys: [] });
  const queued = client.takeTurn({ key, otherKeys: [] })!;
  t.notOk((await world.run(queued.claim({ keys: [key], holdMs: 1 }))).isGranted);
});

t.test('the turns of a connection have a bounded number of distinct keys', async (t) => {
  const { world, client } = await setUp(t);
  const take = (i: number, otherKeys: Uint8Array[]) =>
    client.takeTurn({ key: utf8(`${i}`), otherKeys })!;
  const large = [new Uint8Array(127 * 1024)];
  const turns = Array.from({ length: 65 }, (_, i) => take(i, large));
  const grants = await world.run(Promise.all(turns.map((each) => each.isGranted)));
  t.equal(grants.indexOf(false), 64);
  t.ok(await world.run(take(65, Array<Uint8Array>(1_024).fill(key)).isGranted));
  turns[0]!.end();
  t.ok(await world.run(take(66, large).isGranted));
});

t.test('a connection and a member have a bounded number of claimed keys', async (t) => {
  const { world, start } = await setUp(t);
  const grants: boolean[][] = [];
  const turns = [];
  for (let i = 0; i < 5; i++) {
    const client = world.client(['a']);
    grants.push([]);
    for (let j = 0; j < 5; j++) {
      const turn = await start(client);
      turns.push(turn);
      // These count like 1,024 short keys.
      const keys = ['a', 'b'].map((each) =>
        utf8(`${i}${j}`.padEnd(STORE_LIMITS.keyBytesMax, each)),
      );
      grants[i]!.push(await turn.claim(keys));
    }
  }
  t.strictSame(
    grants.map((each) => each.indexOf(false)),
    [4, 4, 4, 4, 0],
  );
  turns[0]!.end();
  await world.simulator.runFor(50);
  t.ok(await turns.at(-1)!.claim(keysOf('later', 1_024)));
});

t.test('small claims are bounded too, and count until their end is in the log', async (t) => {
  const { world, overrides, start } = await setUp(t);
  const large = await start();
  t.ok(await large.claim(keysOf('large', 1_024)));
  const grants = [];
  for (const each of keysOf('small', 97)) grants.push(await (await start()).claim([each]));
  t.equal(grants.indexOf(false), 96);
  overrides.txn = () => Promise.withResolvers<never>().promise;
  large.end();
  await world.simulator.runFor(50);
  t.notOk(await (await start()).claim([key]));
});

t.test('a claim has one renewal in flight', async (t) => {
  const { world, overrides, start } = await setUp(t);
  await (await start()).claim([key]);
  let entries = 0;
  overrides.txn = () => (entries++, Promise.withResolvers<never>().promise);
  await world.simulator.runFor(2_000);
  t.equal(entries, 1);
});

t.test('a wait takes no promise for each key of each older claim', async (t) => {
  const { world, client, start } = await setUp(t);
  const keys = keysOf('shared', 128);
  for (let i = 0; i < 10; i++) void (await start()).ask(keys);
  const last = await start();
  let promises = 0;
  const hook = createHook({ init: (_id, type) => void (promises += Number(type === 'PROMISE')) });
  hook.enable();
  void last.ask(keys);
  client.takeTurn({ key, otherKeys: keys });
  await world.simulator.runFor(50);
  hook.disable();
  t.ok(promises < 10 * keys.length, `${promises} promises`);
});

t.test('a claim may have as many keys as a transaction of its member', async (t) => {
  const cluster = new SimReplicas(t.name, 1, { limits: { operationsPerTxnMax: 5_000 } });
  await cluster.startAll();
  await cluster.leader();
  const run = <T>(work: Promise<T>) => cluster.simulator.runUntilSettled(work);
  const client = cluster.client(cluster.endpoints).kv;
  await run(client.get(key));
  for (const excess of [1, 0]) {
    const readKeys = keysOf('a prefix of over 26 bytes', 4_999 + excess);
    const turn = client.takeTurn({ key, otherKeys: [] })!;
    await run(turn.isGranted);
    const grant = await run(turn.claim({ keys: [key], readKeys, holdMs: 1 }));
    t.equal(grant.isGranted, excess === 0);
    turn.end();
  }
});
