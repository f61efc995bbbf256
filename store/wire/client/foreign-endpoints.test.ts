/** A watch ends, and a request is final, once its endpoints belong to another cluster. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Network } from '../../../base/ports/network';
import { World } from '../../test-support/wire-world';
import { FOREIGN_PATIENCE_MS } from './foreign-endpoints';
import { withLogin } from './with-login';

const OTHER = { clusterId: '00000000000000c2' };

/** A client watches the members a and b, which then die. */
async function orphanedWatch(seed: string) {
  const world = new World(seed);
  const { kv } = await world.store();
  const members = [await world.serve('a', kv), await world.serve('b', kv)];
  const watch = world.client(['a', 'b']).watch({ start: utf8('/'), end: undefined });
  const seen: { events: number; error?: unknown } = { events: 0 };
  const read = async () => {
    for await (const batch of watch) seen.events += batch.kind === 'events' ? 1 : 0;
  };
  read().catch((error: unknown) => (seen.error = error));
  await world.run(watch.requestProgress());
  for (const { process } of members) process.kill();
  return { world, kv, seen };
}

for (const [names, isAtOnce] of [
  [['a', 'b'], true],
  [['a'], false],
] as const) {
  t.test(`a watch ends when ${names.join(' and ')} belong to another cluster`, async (t) => {
    const { world, kv, seen } = await orphanedWatch('replaced');
    for (const name of names) await world.serve(name, kv, OTHER);
    const startMs = world.simulator.nowMs;
    await world.simulator.runUntil('the watch ends', () => seen.error !== undefined);
    t.match(seen.error, { retriable: false, message: /replaced.*cluster 00000000000000c2/ });
    t.equal(world.simulator.nowMs - startMs < FOREIGN_PATIENCE_MS, isAtOnce);
  });
}

t.test('a watch leaves a forgotten old member, which has no leader', async (t) => {
  const { world, kv, seen } = await orphanedWatch('forgotten');
  await world.serve('a', kv, { hasLeader: () => false });
  await world.serve('b', kv, OTHER);
  await world.simulator.runUntil('the watch ends', () => seen.error !== undefined);
  t.match(seen.error, { message: /replaced/ });
});

for (const [what, identity, outageMs] of [
  ['a stranger', OTHER, FOREIGN_PATIENCE_MS / 2],
  ['an empty member', { ...OTHER, memberId: NO_ID }, 3 * FOREIGN_PATIENCE_MS],
] as const) {
  t.test(`a watch outlasts an outage with ${what} at one address`, async (t) => {
    const { world, kv, seen } = await orphanedWatch('outage');
    await world.serve('a', kv, identity);
    await world.simulator.runFor(outageMs);
    await world.serve('b', kv);
    await world.run(world.client(['b']).optimisticPut(utf8('/k'), utf8('v'), 0 as never));
    await world.simulator.runUntil('the event arrives', () => seen.events > 0 || !!seen.error);
    t.strictSame(seen, { events: 1 });
  });
}

for (const [how, network] of [
  ['without a login', undefined],
  ['with a password', (own: Network) => withLogin(own, { user: 'eve', password: 'secret' })],
] as const) {
  t.test(`a request ${how} is retriable unless another cluster responds`, async (t) => {
    const world = new World('retriable');
    const { kv } = await world.store();
    const serve = (identity = {}) => world.serve('a', kv, identity);
    const client = world.client(['a'], network, { givesUpIfReplaced: true });
    const server = world.client(['a'], network);
    const put = () => world.run(client.optimisticPut(utf8('/k'), utf8('v'), 0 as never));
    const first = await serve();
    await put();
    await world.run(server.currentRevision());
    const inDoubt = client.optimisticDelete(utf8('/k'), 0 as never);
    await setImmediate();
    first.process.kill();

    const stranger = await serve(OTHER);
    await t.rejects(world.run(inDoubt), {
      code: 'STORE_TIMEOUT',
      outcome: 'unknown',
      retriable: false,
    });
    const final = { code: 'STORE_UNREACHABLE', retriable: false, message: /create a new client/ };
    await t.rejects(put(), { ...final, outcome: 'none' });
    await t.rejects(world.run(client.currentRevision()), final);
    await t.rejects(world.run(server.currentRevision()), {
      code: 'STORE_UNREACHABLE',
      retriable: true,
    });

    stranger.process.kill();
    await t.rejects(put(), { code: 'STORE_UNREACHABLE', retriable: true }, 'an outage');
    await serve();
    await t.resolves(put());
  });
}

t.test('a request is retriable again once its own cluster has responded', async (t) => {
  const world = new World('back');
  const { kv } = await world.store();
  const options = { givesUpIfReplaced: true, expectedClusterId: '00000000000000c1' };
  const client = world.client(['a', 'b'], undefined, { ...options, requestTimeoutMs: 2_000 });
  const read = () => world.run(client.currentRevision());
  await world.serve('a', kv, OTHER);
  await t.rejects(read(), { code: 'STORE_UNREACHABLE', retriable: true }, 'b may come back');
  await world.simulator.runFor(FOREIGN_PATIENCE_MS);
  await t.rejects(read(), { code: 'STORE_UNREACHABLE', retriable: false });
  const { process } = await world.serve('b', kv);
  await read();
  process.kill();
  await t.rejects(read(), { code: 'STORE_UNREACHABLE', retriable: true });
});
