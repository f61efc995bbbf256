/** A watch ends once its endpoints belong to another cluster, and only then. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { World } from '../../test-support/wire-world';
import { FOREIGN_PATIENCE_MS } from './foreign-endpoints';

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
