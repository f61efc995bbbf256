/** What a member keeps for the turns of its clients, and when they stop waiting. */
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { STORE_LIMITS } from '../limits';
import { World } from '../test-support/wire-world';
import { claimTxn, LAPSE_MS } from './claims';
import { Turns } from './turns';

const key = utf8('key');

async function setUp(t: Test) {
  const world = new World(t.name);
  const { kv } = await world.store();
  const { server } = await world.serve('a', kv);
  const client = world.client(['a']);
  await world.run(client.get(key));
  return { world, kv, server, client };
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
  await world.run(client.txn(claimTxn({ keys: [key], isHeld: true })));
  const released = new Promise<void>((resolve) => kv.turns.take({ key, otherKeys: [] }, resolve)());
  await t.resolves(world.run(released, LAPSE_MS / 2));
});

t.test('a client waits for no turn at a member that has said goodbye', async (t) => {
  const { world, server, client } = await setUp(t);
  await world.run(client.txn(claimTxn({ keys: [key], isHeld: true })));
  const turn = client.takeTurn({ key, otherKeys: [] })!;
  void server.drain(Promise.resolve());
  t.equal(await world.run(turn.isGranted), false);
});
