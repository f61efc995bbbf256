/** A watch ends once its store has lost what the client has seen, and only then (S98). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { delay } from '../../../base/ports/clock';
import { FaultyProcess, type Simulator } from '../../../base/test-support/simulator';
import { StoreClient } from '../../client/store-client';
import { storeError } from '../../errors';
import type { Kv, Revision } from '../../kv';
import { logMark } from '../../replica/membership/log-mark';
import { SimReplicas } from '../../test-support/sim-replicas';
import { double, World } from '../../test-support/wire-world';
import { createKvClient } from './kv-client';

const WENT_BACK = { code: 'STORE_FUTURE_REVISION', retriable: false, message: /from revision 4 / };

const marks = (logId: string) => [logMark({ memberId: '0'.repeat(15) + '1', logId })];

function follow(feed: AsyncIterable<object>) {
  const seen: { steps: number; error?: unknown } = { steps: 0 };
  const read = async () => {
    for await (const step of feed) seen.steps += 'kind' in step && step.kind === 'progress' ? 0 : 1;
  };
  read().catch((error: unknown) => (seen.error = error));
  return seen;
}

function watchAll(kv: Kv, startRevision = 0) {
  const range = { start: utf8('/'), end: utf8('0') };
  return follow(kv.watch(range, { startRevision: startRevision as Revision }));
}

async function put(simulator: Simulator, kv: Kv, ...keys: string[]) {
  for (const key of keys) {
    await simulator.runUntilSettled(kv.optimisticPut(utf8(`/${key}`), utf8('1'), 0 as Revision));
  }
}

/** A client has written up to revision 4 on the member a. The copy is at revision 2. */
async function withOldCopy() {
  const world = new World('old copy');
  const { simulator } = world;
  const { kv: latest } = await world.store();
  const { kv: copy } = await world.store();
  const { process } = await world.serve('a', latest);
  const client = world.client(['a']);
  await put(simulator, client, 'a', 'b', 'c');
  await put(simulator, copy, 'a');
  return { world, simulator, latest, copy, client, process };
}

t.test('an old copy ends watches and live views, and new ones then last', async (t) => {
  const { world, simulator, copy, client, process } = await withOldCopy();
  const values = new StoreClient(client, simulator.process('program').clock).values('/');
  const feeds = [watchAll(client), follow(values.live())];
  await simulator.runUntil('the view has loaded', () => feeds[1]?.steps === 1);
  process.kill();
  const second = await world.serve('a', copy);
  await simulator.runUntil('both end', () => feeds.every(({ error }) => error !== undefined));
  for (const { error } of feeds) t.match(error, WENT_BACK);

  const next = watchAll(client, 3);
  second.process.kill();
  await world.serve('a', copy);
  await world.run(client.get(utf8('/a')));
  await put(simulator, client, 'new');
  t.strictSame(next, { steps: 1 });
});

t.test('a watch that opens later cannot resume on the old copy either', async (t) => {
  const { world, simulator, copy, client, process } = await withOldCopy();
  process.kill();
  let checks = 0;
  const currentRevision = () => ((checks += 1), copy.currentRevision());
  await world.serve('a', double(copy, { currentRevision }));
  await world.run(client.get(utf8('/a')));
  t.equal(checks, 0, 'a client without watches asks nothing');
  const seen = watchAll(client, 5);
  await simulator.runUntil('the watch ends', () => seen.error !== undefined);
  t.match(seen.error, WENT_BACK);
});

t.test('no event of the old copy precedes the error', async (t) => {
  const { world, simulator, copy, client, process } = await withOldCopy();
  await put(simulator, copy, 'other');
  process.kill();
  const seen = watchAll(client, 3);
  const { clock } = simulator.process('timer');
  const currentRevision = () => delay(clock, 100).then(() => copy.currentRevision());
  await world.serve('a', double(copy, { currentRevision }));
  await simulator.runUntil('the watch ends', () => seen.error !== undefined);
  t.match(seen, { steps: 0, error: WENT_BACK });
});

t.test('a member that cannot answer the check still serves its events', async (t) => {
  for (const hasLeader of [false, true]) {
    const { world, simulator, latest, client, process } = await withOldCopy();
    process.kill();
    const seen = watchAll(client, 4);
    const { clock } = simulator.process('timer');
    const currentRevision = async (): Promise<never> => {
      await (hasLeader ? delay(clock, 100) : new Promise(() => undefined));
      throw storeError('RAFT_NO_LEADER', 'none');
    };
    await world.serve('a', double(latest, { currentRevision }), { hasLeader: () => hasLeader });
    await simulator.runUntil('the event arrives', () => seen.steps > 0);
    t.strictSame(seen, { steps: 1 });
  }
});

t.test('another founding is remembered for a watch that continues an earlier read', async (t) => {
  // The client has seen revision 4 of the first founding.
  for (const [start, fails] of [
    [5, true],
    [6, false],
    [0, false],
  ] as const) {
    const world = new World('founded between list and watch');
    const { simulator } = world;
    const { kv: first } = await world.store();
    const { kv: second } = await world.store();
    const { process } = await world.serve('a', first, { logMarks: marks('a'.repeat(32)) });
    const client = world.client(['a']);
    await put(simulator, client, 'a', 'b', 'c');
    await put(simulator, second, 'v', 'w', 'x', 'y');
    process.kill();
    await world.serve('a', second, { logMarks: marks('b'.repeat(32)) });
    await world.run(client.get(utf8('/a')));
    const seen = watchAll(client, start);
    await put(simulator, client, 'z');
    await simulator.runUntil('it goes on', () => seen.steps > 0 || seen.error !== undefined);
    t.match(seen, fails ? { steps: 0, error: { message: /founded or restored/ } } : { steps: 1 });
    if (!fails) continue;
    const next = watchAll(client, start);
    await simulator.runUntil('it goes on', () => next.steps > 0 || next.error !== undefined);
    t.equal(next.error, undefined, 'the program has been told once');
  }
});

t.test('the check outlasts an election', async (t) => {
  const { world, simulator, copy, client, process } = await withOldCopy();
  const seen = watchAll(client, 5);
  process.kill();
  let checks = 0;
  const currentRevision = () =>
    ++checks > 3 ? copy.currentRevision() : Promise.reject(storeError('RAFT_NO_LEADER', 'none'));
  await world.serve('a', double(copy, { currentRevision }));
  await simulator.runUntil('the watch ends', () => seen.error !== undefined);
  t.match(seen.error, WENT_BACK);
});

t.test('a member that lags, and names no logs, ends no watch', async (t) => {
  const { world, simulator, latest, copy, client, process } = await withOldCopy();
  const seen = watchAll(client, 5);
  process.kill();
  await world.serve('a', double(copy, { currentRevision: () => latest.currentRevision() }));
  await world.run(client.get(utf8('/a')));
  await put(simulator, copy, 'b', 'c', 'd');
  await simulator.runUntil('the event arrives', () => seen.steps > 0 || seen.error !== undefined);
  t.strictSame(seen, { steps: 1 });
});

t.test('a new log ends a watch only once its member is part of a quorum', async (t) => {
  for (const isElected of [false, true]) {
    const world = new World('wiped');
    const { kv } = await world.store();
    const known = { logMarks: marks('a'.repeat(32)) };
    const first = await world.serve('a', kv, known);
    const client = world.client(['a']);
    const seen = watchAll(client);
    await put(world.simulator, client, 'a');
    first.process.kill();
    let checks = 0;
    const currentRevision = () =>
      ++checks > 1 && isElected
        ? kv.currentRevision()
        : Promise.reject(storeError('RAFT_NO_LEADER', 'none'));
    const wiped = { logMarks: marks('b'.repeat(32)), hasLeader: () => false };
    const second = await world.serve('a', double(kv, { currentRevision }), wiped);
    await world.simulator.runFor(2_000);
    t.ok(checks > 1);
    second.process.kill();
    await world.serve('a', kv, known);
    await world.simulator.runFor(2_000);
    t.equal(seen.error !== undefined, isElected);
  }
});

t.test('another founding ends a watch, although it has got further', async (t) => {
  const cluster = new SimReplicas('founded anew', 1);
  const { simulator, members } = cluster;
  await cluster.startAll();
  const process = new FaultyProcess(simulator, 'program');
  const edges = { network: cluster.network.of(process), clock: process.clock };
  const kv = createKvClient({ ...edges, random: simulator.random, endpoints: cluster.endpoints });
  const seen = watchAll(kv);
  await put(simulator, kv, 'lost');
  process.pause();
  for (const member of members) {
    cluster.kill(member);
    cluster.wipe(member);
  }
  await cluster.startAll();
  await put(simulator, cluster.client().kv, 'a', 'b', 'c');
  process.resume();
  await simulator.runUntil('the watch goes on', () => seen.steps > 1 || seen.error !== undefined);
  t.match(seen, {
    steps: 1,
    error: { code: WENT_BACK.code, message: /founded or restored again/ },
  });
});

t.test('a watch outlasts the loss of each member in turn, and a power cut', async (t) => {
  const cluster = new SimReplicas('healthy', 3);
  const { simulator, members } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const seen = watchAll(kv);
  for (const member of members) {
    await put(simulator, kv, `before ${member.name}`);
    cluster.kill(member);
    await put(simulator, kv, `without ${member.name}`);
    await cluster.start(member);
  }
  cluster.powerCut(members);
  await cluster.startAll();
  await put(simulator, kv, 'last');
  await simulator.runUntil('all events arrive', () => seen.steps === 7 || seen.error !== undefined);
  t.strictSame(seen, { steps: 7 });
});
