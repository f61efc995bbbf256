/** A member list that is out of date does not keep a client from the members that serve (S53). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { nullLogger } from '../../../base/ports/logger';
import { retryUntilAborted } from '../../client/retry';
import type { Revision } from '../../kv';
import type { MemberInfo } from '../../membership';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { World } from '../../test-support/wire-world';
import { createKvClient, type KvClient } from './kv-client';
import { MemberFollowing } from './member-following';
import { ReplicaSelector } from './replica-selector';

const ALL = { start: new Uint8Array(0), end: undefined };
const SEEDS = ['a', 'b', 'c', 'd', 'e', 'f'];

const put = (kv: KvClient, key: string) => kv.optimisticPut(utf8(key), utf8('v'), 0 as Revision);

/** A client that follows the members, with the addresses that it has dialled. */
function follower(sim: SimReplicas, name: string, endpoints: readonly SimMember[]) {
  const process = sim.simulator.process(name);
  const network = sim.network.of(process);
  const dialled: string[] = [];
  const kv = createKvClient({
    network: {
      ...network,
      dial: (address, ...rest) => {
        dialled.push(address);
        return network.dial(address, ...rest);
      },
    },
    clock: process.clock,
    random: sim.simulator.random.fork(name),
    endpoints: endpoints.map(({ address }) => address),
    followsMembers: true,
  });
  return { kv, dialled };
}

/** A selector without a client, which always wants a connection. */
function selectorOf({ simulator, network }: World | SimReplicas, endpoints: string[]) {
  const process = simulator.process('selector');
  const { random } = simulator;
  const nothing = () => undefined;
  return new ReplicaSelector(
    { network: network.of(process), clock: process.clock, logger: nullLogger, random, endpoints },
    {
      onCurrent: nothing,
      onMessage: nothing,
      beforeFlush: nothing,
      onLost: nothing,
      onAbandoned: nothing,
      onPing: nothing,
      onIncompatible: nothing,
      onReplaced: nothing,
      isWaiting: () => true,
      isUsing: () => false,
    },
  );
}

/** Collects the revisions that a watch of all keys delivers. */
function watched(kv: KvClient): number[] {
  const revisions: number[] = [];
  void (async () => {
    for await (const batch of kv.watch(ALL, { startRevision: 2 as Revision })) {
      if (batch.kind === 'events') revisions.push(batch.revision);
    }
  })();
  return revisions;
}

/** r1 to r3 found a cluster, and r4 and r5 can join it. */
async function founded(seed: string) {
  const sim = new SimReplicas(seed, 5, {}, { initial: 3 });
  const [r1, r2, r3, r4, r5] = sim.members as [SimMember, ...SimMember[]];
  for (const member of [r1, r2!, r3!]) await sim.start(member);
  const { kv: admin, process } = sim.client(sim.endpoints.slice(1));
  const run = <T>(promise: Promise<T>) => sim.simulator.runUntilSettled(promise);
  await run(put(admin, 'first'));

  const add = async (member: SimMember) => {
    const { memberId, name, address } = member;
    await run(admin.memberAdd({ memberId, name, address }));
    await sim.start(member);
    await sim.simulator.runFor(2_000);
    await run(admin.memberPromote(memberId));
  };
  const remove = async (member: SimMember) => {
    // A leader hands over first, and its successor may not be ready yet.
    const { signal } = new AbortController();
    await run(retryUntilAborted(process.clock, signal, () => admin.memberRemove(member.memberId)));
    sim.kill(member);
    await sim.simulator.runFor(3_000);
  };
  /** Afterwards r1 runs, but no peer that it knows is left to tell it of its removal. */
  const replaceFounders = async (loseR1 = () => sim.kill(r1)) => {
    loseR1();
    await sim.simulator.runFor(5_000);
    await run(admin.memberRemove(r1.memberId));
    for (const member of [r4!, r5!]) await add(member);
    for (const member of [r2!, r3!]) await remove(member);
    if (r1.replica === undefined) await sim.start(r1);
  };
  return { sim, run, admin, replaceFounders, r1, r2: r2!, r3: r3!, r4: r4!, r5: r5! };
}

t.test('a client leaves a removed member for another configured endpoint', async (t) => {
  const { sim, run, replaceFounders, r1, r2, r3, r4 } = await founded('configured');
  await replaceFounders();
  for (const endpoints of [
    [r1, r4],
    [r1, r2, r3, r4],
  ]) {
    for (const seed of SEEDS) {
      const name = `${seed} of ${endpoints.length}`;
      const revisions = watched(follower(sim, `watcher ${name}`, endpoints).kv);
      const { revision } = await run(put(follower(sim, `writer ${name}`, endpoints).kv, name));
      await sim.simulator.runFor(15_000);
      t.equal(revisions.at(-1), revision, name);
    }
  }
});

t.test('a client keeps the members that it knew when a removed member lists others', async (t) => {
  const { sim, run, admin, replaceFounders, r1, r4, r5 } = await founded('known');
  const { kv, dialled } = follower(sim, 'watcher', [r1]);
  const revisions = watched(kv);
  await sim.simulator.runFor(1_000);
  await replaceFounders();
  dialled.length = 0;
  for (const member of [r4, r5]) sim.kill(member);
  await sim.simulator.runFor(5_000);
  t.ok(dialled.includes(r1.address), 'it has fallen back on r1');
  for (const member of [r4, r5]) await sim.start(member);
  const { revision } = await run(put(admin, 'second'));
  await sim.simulator.runFor(30_000);
  t.equal(revisions.at(-1), revision);
});

t.test('a client returns to a configured endpoint that was no member at first', async (t) => {
  const { sim, run, admin, replaceFounders, r1, r2, r3, r4, r5 } = await founded('dropped');
  // It can reach only r1, which never hears of the new members.
  sim.network.partition(['watcher'], [r2.name, r3.name]);
  const revisions = watched(follower(sim, 'watcher', [r1, r4]).kv);
  await sim.simulator.runFor(5_000);
  const others = [r2, r3, r4, r5].map(({ name }) => name);
  await replaceFounders(() => sim.network.partition([r1.name], others));
  const { revision } = await run(put(admin, 'second'));
  await sim.simulator.runFor(30_000);
  t.equal(revisions.at(-1), revision);
});

t.test('a client leaves a learner that is cut off from the only voter', async (t) => {
  const sim = new SimReplicas('learner', 2, {}, { initial: 1 });
  const [voter, learner] = sim.members as [SimMember, SimMember];
  const run = <T>(promise: Promise<T>) => sim.simulator.runUntilSettled(promise);
  await sim.start(voter);
  const { kv: admin } = sim.client([voter.address]);
  const { memberId, name, address } = learner;
  await run(admin.memberAdd({ memberId, name, address }));
  await sim.start(learner);
  await sim.simulator.runFor(2_000);
  const revisions = watched(follower(sim, 'watcher', [learner]).kv);
  const selector = selectorOf(sim, [voter.address]);
  selector.want();
  await sim.simulator.runFor(500);
  selector.moveTo(learner.address);
  await sim.simulator.runFor(1_500);
  t.equal(selector.current?.address, learner.address);
  sim.network.partition([voter.name], [learner.name]);
  const { revision } = await run(put(admin, 'a'));
  await sim.simulator.runFor(15_000);
  t.same(revisions, [revision]);
  t.equal(selector.current?.address, voter.address, 'also if the learner is no endpoint');
});

for (const seed of SEEDS) {
  t.test(`a client drops its fallback once its member has a leader again (${seed})`, async (t) => {
    const { sim, r1, r2, r3, r4, r5 } = await founded(seed);
    const { kv, dialled } = follower(sim, 'watcher', [r1, r4, r5]);
    watched(kv);
    await sim.simulator.runFor(6_000);
    for (let outage = 1; outage <= 2; outage++) {
      dialled.length = 0;
      // A dial of a paused member lasts until its timeout.
      for (const { process } of [r2, r3]) process!.pause();
      await sim.simulator.runFor(40_000);
      t.same(dialled.slice(0, 2).sort(), [r2.address, r3.address], 'the members come first');
      t.ok(dialled.includes(r4.address), 'then the configured endpoints');
      for (const { process } of [r2, r3]) process!.resume();
      await sim.simulator.runFor(20_000);
    }
  });
}

t.test('a member that is only slow makes a client dial no fallback', async (t) => {
  const sim = new SimReplicas('slow', 2, {}, { initial: 1 });
  const [member, absent] = sim.members as [SimMember, SimMember];
  await sim.start(member);
  const { kv, dialled } = follower(sim, 'writer', [member, absent]);
  await sim.simulator.runUntilSettled(put(kv, 'a'));
  await sim.simulator.runFor(2_000);
  dialled.length = 0;
  member.process!.pause();
  const write = put(kv, 'b');
  await sim.simulator.runFor(3_500);
  member.process!.resume();
  t.ok((await sim.simulator.runUntilSettled(write)).succeeded);
  t.same(dialled, []);
});

t.test('the list of a replica that a client has left replaces no endpoint', async (t) => {
  const world = new World('left');
  const { simulator } = world;
  const { kv } = await world.store();
  const stale = await world.serve('a', kv, { hasLeader: () => false });
  const serving = await world.serve('b', kv);
  const selector = selectorOf(world, ['a:1']);
  const isOn = (address: string) => () => selector.current?.address === address;
  selector.want();
  await simulator.runUntil('it is on a', isOn('a:1'));
  const left = selector.current!;
  selector.setMembers(['b:1'], left);
  await simulator.runUntil('it is on b', isOn('b:1'));
  selector.setMembers(['a:1'], left);
  await simulator.runFor(2_000);
  for (const { process } of [stale, serving]) process.kill();
  await simulator.runFor(2_000);
  await world.serve('b', kv);
  await simulator.runFor(2_000);
  t.equal(selector.current?.address, 'b:1');
  selector.close();
});

/** What a client has dialled besides `endpoints`, once none of these responds. */
async function dialledBeyond(
  seed: string,
  endpoints: readonly string[],
  followsMembers: boolean | 'ifDirect' = 'ifDirect',
) {
  const { sim, run, r1, r2 } = await founded(seed);
  const process = sim.simulator.process('client');
  const network = sim.network.of(process);
  const named: Record<string, string> = { r1: r1.address, r2: r2.address };
  const routes: Record<string, string> = { 'proxy:1': r2.address };
  const given = endpoints.map((each) => named[each] ?? each);
  const beyond = new Set<string>();
  const kv = createKvClient({
    network: {
      ...network,
      dial: (address, ...rest) => {
        if (!given.includes(address)) beyond.add(address);
        return network.dial(routes[address] ?? address, ...rest);
      },
    },
    clock: process.clock,
    random: sim.simulator.random.fork('client'),
    endpoints: given,
    followsMembers,
  });
  await run(put(kv, 'a'));
  await sim.simulator.runFor(6_000);
  sim.network.partition([process.name], [r1.name, r2.name]);
  const isServed = await run(put(kv, 'b')).then(Boolean, () => false);
  return { isServed, hasDialled: beyond.size > 0 };
}

t.test('a client dials the members only if it was given no proxy', async (t) => {
  for (const [endpoints, choice, follows] of [
    [['r1'], 'ifDirect', true],
    [['r1', 'removed:1'], 'ifDirect', true],
    [['proxy:1'], 'ifDirect', false],
    [['proxy:1', 'removed:1'], 'ifDirect', false],
    [['r1', 'proxy:1'], 'ifDirect', false],
    [['proxy:1', 'r1'], 'ifDirect', false],
    [['proxy:1'], true, true],
    [['r1'], false, false],
  ] as const) {
    const expected = { isServed: follows, hasDialled: follows };
    const name = `${endpoints.join()}, ${choice}`;
    t.strictSame(await dialledBeyond('proxy', endpoints, choice), expected, name);
  }
});

t.test('a client returns to a proxy that was silent at first', async (t) => {
  const { sim, run, r1, r2 } = await founded('silent proxy');
  const process = sim.simulator.process('client');
  const network = sim.network.of(process);
  const routes: Record<string, string> = {};
  const dialled: string[] = [];
  const kv = createKvClient({
    network: {
      ...network,
      dial: (address, ...rest) => {
        dialled.push(address);
        return network.dial(routes[address] ?? address, ...rest);
      },
    },
    clock: process.clock,
    random: sim.simulator.random.fork('client'),
    endpoints: [r1.address, 'proxy:1'],
    followsMembers: 'ifDirect',
  });
  await run(put(kv, 'a'));
  await sim.simulator.runFor(6_000);
  t.ok(kv.isFollowing);
  routes['proxy:1'] = r2.address;
  sim.network.partition([process.name], [r1.name]);
  await run(put(kv, 'b'));
  await sim.simulator.runFor(6_000);
  t.notOk(kv.isFollowing, 'the next connection has asked again');
  await run(put(kv, 'c'));
  dialled.length = 0;
  sim.network.partition([process.name], [r2.name]);
  await t.rejects(run(put(kv, 'd')));
  t.strictSame(new Set(dialled), new Set([r1.address, 'proxy:1']));
});

t.test('an endpoint is direct if a member advertises it, in any spelling of loopback', (t) => {
  const follows = (given: readonly string[], ...lists: Partial<MemberInfo>[][]) => {
    const host = { endpoints: given, askMembers: () => t.fail('asked') as never };
    const ignored = { setMembers: () => undefined, forgetMembers: () => undefined };
    const following = new MemberFollowing('ifDirect', { ...host, ...ignored });
    for (const members of lists) {
      const list = { memberId: 'm', members: members.map((each) => ({ memberId: 'm', ...each })) };
      following.see(list as never, { address: given[0] } as never);
    }
    return following.isFollowing;
  };
  for (const [given, address, isDirect] of [
    ['localhost:1', '127.0.0.1:1', true],
    ['localhost:1', '[::1]:1', true],
    ['127.0.0.1:1', 'localhost:1', true],
    ['DB.example:1', 'db.Example:1', true],
    ['localhost:2', '127.0.0.1:1', false],
    ['127.0.0.2:1', '127.0.0.1:1', false],
    ['[::1]:1', '127.0.0.1:1', false],
    ['localhost:1', '10.0.0.1:1', false],
  ] as const) {
    t.equal(follows([given], [{ address }]), isDirect, `${given} for ${address}`);
  }
  const etcd = { address: 'a:2380', clientUrls: ['unix://a', 'https://a:2379', 'http://b:2379'] };
  t.ok(follows(['b:2379'], [etcd]), 'any client URL');
  t.ok(follows(['a:2379'], [{ ...etcd, clientUrls: [] }], [etcd]), 'one that is announced later');
  t.ok(follows(['a:1'], [{ address: 'a:1' }], [{ address: 'b:1' }]), 'also after its removal');
  t.notOk(follows(['proxy:1', 'a:1'], [{ address: 'a:1' }]), 'the list came through a proxy');
  t.end();
});
