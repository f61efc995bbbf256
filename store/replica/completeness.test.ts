/** A member that knows its state to be incomplete serves no client, and its peers name one that cannot know. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { realCredentials } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { membersWithoutAuthentication } from '../member-authentication';
import type { Revision } from '../kv';
import { NATIVE_CALLS } from '../test-support/call-decisions';
import { SimReplicas, type SimMember } from '../test-support/sim-replicas';
import type { ReplicaConfig } from './replica-options';
import { openRemoteSnapshot, serveStatusOnly, withLogin } from '../wire';
import { ClientConnection } from '../wire/client/client-connection';
import { openIdentity } from './records/identity';

const key = utf8('a/b');
const nothing = (): void => undefined;
const credentials = realCredentials(4);

/** Three founders with a key, of which `running` start, and `more` members yet to join. */
async function started(seed: string, more = 0, config: Partial<ReplicaConfig> = {}, running = 3) {
  const cluster = new SimReplicas(seed, 3 + more, config, { initial: 3 });
  cluster.credentials = credentials;
  const founders = cluster.members.slice(0, 3);
  for (const member of founders.slice(0, running)) await cluster.start(member);
  const leader = await cluster.leader();
  const { simulator } = cluster;
  const run = <T>(work: Promise<T>): Promise<T> => simulator.runUntilSettled(work);
  const { kv } = leader.replica!;
  await run(kv.optimisticPut(key, key, 0 as Revision));
  await simulator.runFor(1_000);
  const network = withLogin(cluster.network.of(simulator.process('anonymous')), {});
  /** The kinds of request that the member does not reject for its gap. */
  const servedAt = async ({ address }: Pick<SimMember, 'address'>): Promise<string[]> => {
    const served = new Set<string>();
    for (const [, body] of NATIVE_CALLS) {
      const response = new Promise<string>((resolve) => {
        new ClientConnection(network, address, {
          onReady: (connection) => void connection.write(1, body),
          onMessage: (connection, message) => {
            resolve(JSON.stringify(message.body));
            connection.close('done');
          },
          onGone: nothing,
          onHealth: nothing,
          onGoodbye: nothing,
          beforeFlush: nothing,
        });
      });
      const text = await run(response);
      if (!text.includes('has not caught up') && !text.includes('"failure"')) served.add(body.kind);
    }
    return [...served].sort();
  };
  const enable = async (): Promise<void> => {
    await run(kv.changeAuth({ kind: 'userAdd', user: 'root', passwordHash: 'x' }));
    await run(kv.changeAuth({ kind: 'userGrantRole', user: 'root', role: 'root' }));
    await run(kv.changeAuth({ kind: 'enable', tokenSecret: 'secret' }));
  };
  const followers = founders.filter((each) => each !== leader) as [SimMember, SimMember];
  return { cluster, simulator, founders, leader, followers, kv, run, servedAt, enable };
}

t.test('a new member serves only once it has replayed the log, across restarts', async (t) => {
  const { cluster, simulator, founders, kv, run, servedAt } = await started('join', 1, {
    tuning: { batchLimits: { keysMax: 1, bytesMax: 1 } },
  });
  const joiner = cluster.members[3]!;
  for (let i = 0; i < 50; i++) await run(kv.optimisticPut(utf8(`k${i}`), key, 0 as Revision));
  const { memberId, name, address } = joiner;
  await run(kv.membership.memberAdd({ memberId, name, address }));
  const restartAlone = async (): Promise<void> => {
    for (const member of founders) cluster.kill(member);
    await cluster.stop(joiner);
    await cluster.start(joiner);
  };
  await restartAlone();
  t.equal(joiner.replica!.gap, 'joining');
  t.same(await servedAt(joiner), ['load', 'ping', 'status'], 'without any state');

  for (const member of founders) await cluster.start(member);
  const revisions = new Set<number>();
  await simulator.runUntil('serves', () => {
    const { kv: own, mayServe } = joiner.replica!;
    if (mayServe) revisions.add(own.localRevision());
    return mayServe;
  });
  t.same([...revisions], [52], 'it first serves with every write');
  await simulator.runFor(1_000);
  await restartAlone();
  t.equal(joiner.replica!.gap, 'unheard', 'its state shows that it has joined');
  for (const member of founders) await cluster.start(member);
  const read = cluster.client([address]).kv.get(key, { serializable: true });
  t.ok((await run(read)).keyValue);
  t.same(cluster.failures, []);
});

t.test("a client's read and watch move from a new member to one with data", async (t) => {
  const { cluster, leader, run } = await started('move', 1);
  const joiner = cluster.members[3]!;
  await cluster.start(joiner);
  for (let i = 0; i < 6; i++) {
    const connect = () => cluster.client([joiner.address, leader.address]).kv;
    t.ok((await run(connect().get(key, { serializable: true }))).keyValue);
    const watch = connect().watch({ start: key, end: undefined }, { startRevision: 1 as Revision });
    t.match(await run(watch[Symbol.asyncIterator]().next()), { value: { revision: 2 } });
  }
});

t.test('a member that knows it missed auth enable serves no keys', async (t) => {
  const { cluster, simulator, leader, followers, servedAt, enable } = await started('missed');
  const [late, other] = followers;
  await cluster.stop(late);
  await enable();
  await simulator.runFor(500);
  cluster.kill(leader);
  cluster.kill(other);
  await cluster.start(late);
  t.equal(late.replica!.gap, 'unheard', 'alone, it cannot know');

  await cluster.start(other);
  await simulator.runUntil('knows', () => late.replica!.gap === 'missedAuthentication');
  cluster.kill(other);
  await cluster.stop(late);
  await cluster.start(late);
  t.equal(late.replica!.gap, 'missedAuthentication', 'it still knows after a restart');
  t.same(await servedAt(late), ['memberList', 'ping', 'status']);
  t.same(membersWithoutAuthentication(await cluster.statuses()), [late.name]);

  await cluster.start(other);
  await simulator.runUntil('serves', () => late.replica!.mayServe);
  t.ok(late.replica!.kv.auth().isEnabled);
  t.same(cluster.failures, []);
});

for (const peers of ['running', 'slow to dial back', 'down', 'silent']) {
  t.test(`a read at the start of a member that missed auth enable: peers ${peers}`, async (t) => {
    const { cluster, simulator, leader, followers, run, servedAt, enable } = await started('start');
    const [late, other] = followers;
    await cluster.stop(late);
    await enable();
    await simulator.runFor(5_000);
    for (const member of [leader, other]) {
      if (peers === 'down') cluster.kill(member);
      if (peers === 'silent') member.process!.pause();
    }
    const start = cluster.network.of.bind(cluster.network);
    let isReachable = peers !== 'slow to dial back';
    cluster.network.of = (process) => {
      const network = start(process);
      return {
        dial: (...args) => network.dial(...args),
        listen: (address, accept) =>
          network.listen(address, (link, protocol) =>
            protocol === 'kv' || isReachable ? accept(link, protocol) : undefined,
          ),
      };
    };
    await cluster.start(late);
    const { clock } = late.process!;
    if (peers === 'slow to dial back') {
      await simulator.runFor(60_000);
      t.notOk(late.replica!.mayServe, 'it waits while its peers ask for a credential');
      clock.after(3_000, () => (isReachable = true));
    }
    const read = cluster.client([late.address]).kv.get(key, { serializable: true });
    if (peers === 'down' || peers === 'silent') {
      await t.rejects(run(read), /cannot know whether authentication is on/);
      t.notOk(late.replica!.mayServe);
      t.same(await servedAt(late), ['memberList', 'ping', 'status']);
      const saver = simulator.process('saver');
      const source = { network: withLogin(cluster.network.of(saver), {}), address: late.address };
      const saving = { ...source, clock: saver.clock, serializable: true, silenceMs: 20_000 };
      await t.rejects(run(openRemoteSnapshot(saving)), /is on.*keelson snapshot salvage/);
    } else await t.rejects(run(read), { code: 'STORE_AUTH_REFUSED' });
    t.same(cluster.failures, []);
  });
}

t.test('two of five members that missed auth enable together serve no key', async (t) => {
  const cluster = new SimReplicas('minority', 5);
  cluster.credentials = credentials;
  for (const member of cluster.members) await cluster.start(member);
  await cluster.leader();
  await cluster.simulator.runFor(1_000);
  for (const member of cluster.members) await cluster.stop(member);
  for (const member of cluster.members.slice(0, 2)) await cluster.start(member);
  await cluster.simulator.runFor(5_000);
  const replica = cluster.members[0]!.replica!;
  t.equal(replica.gap, 'unheard');
  await cluster.start(cluster.members[2]!);
  await cluster.simulator.runUntil('serves', () => replica.mayServe);
});

t.test('a member that hears a leader does not wait for a silent peer', async (t) => {
  const { cluster, simulator, followers } = await started('leader');
  const [member, other] = followers;
  await cluster.stop(member);
  other.process!.pause();
  await cluster.start(member);
  t.notOk(member.replica!.mayServe);
  await simulator.runUntil('follows', () => member.replica!.knowsLeader);
  t.ok(member.replica!.mayServe);
});

t.test('a member that has heard or missed each peer does not wait for a leader', async (t) => {
  const { cluster, simulator, founders, followers } = await started('heard');
  for (const member of founders) cluster.kill(member);
  for (const member of followers) await cluster.start(member);
  const replica = followers[1].replica!;
  await simulator.runUntil('serves', () => replica.mayServe);
  t.notOk(replica.knowsLeader);
});

t.test('evidence of an auth enable that the cluster has lost does not block it', async (t) => {
  const { cluster, simulator, followers, run } = await started('stale');
  const [member] = followers;
  await cluster.stop(member);
  const identity = await run(openIdentity({ disk: member.disk.of(simulator.process('repair')) }));
  await run(identity.update({ authSeen: { clusterId: '00000000000000c1', index: 9999 } }));
  await cluster.start(member);
  t.equal(member.replica!.gap, 'missedAuthentication');
  const read = cluster.client([member.address]).kv.get(key, { serializable: true });
  t.ok((await run(read)).keyValue);
});

t.test('auth enable names each member that does not have it, and no other', async (t) => {
  for (const isDown of [true, false]) {
    const { cluster, simulator, leader, followers, kv, run, enable } = await started('names', 1);
    const [late, other] = followers;
    const { memberId, name, address } = cluster.members[3]!;
    await run(kv.membership.memberAdd({ memberId, name, address }));
    const named: unknown[] = [];
    for (const member of [leader, other]) {
      member.onWarn = (message, fields) => {
        if (message.startsWith('authentication is enabled')) named.push(fields?.['members']);
      };
    }
    if (isDown) await cluster.stop(late);
    await enable();
    await simulator.runFor(5_000);
    const lacking = async () => membersWithoutAuthentication(await cluster.statuses());
    t.same(named, isDown ? [late.name, late.name] : []);
    t.same(await lacking(), isDown ? [late.name] : []);
    if (isDown) await cluster.start(late);
    await simulator.runFor(5_000);
    await cluster.stop(late);
    t.same(await lacking(), [], 'a member that has it is not named when it is down');
    await cluster.stop(other);
    await cluster.start(other);
    t.same(await lacking(), [], 'nor after the restart of one that knew');
  }
});

t.test('a member that lags behind auth disable accuses no peer', (t) => {
  const stale = {
    name: 'a',
    appliedIndex: 5,
    authentication: { isMissed: false, unconfirmed: ['b'] },
  };
  t.same(membersWithoutAuthentication([stale, { name: 'b', appliedIndex: 5 }]), []);
  t.same(membersWithoutAuthentication([stale, { name: 'b', appliedIndex: 4 }]), ['b']);
  t.end();
});

t.test('a new member that crashes halfway through its catch-up still serves no keys', async (t) => {
  const { cluster, simulator, founders, kv, run, servedAt } = await started('halfway', 1);
  const joiner = cluster.members[3]!;
  const { memberId, name, address } = joiner;
  await run(kv.membership.memberAdd({ memberId, name, address }));
  let isInstalling = false;
  joiner.faults = (step) => {
    isInstalling ||= step === 'installBeforeSwitch';
    return isInstalling ? new Promise(nothing) : undefined;
  };
  await cluster.start(joiner);
  await simulator.runUntil('has received a snapshot', () => isInstalling);
  for (const member of cluster.members) cluster.kill(member);
  joiner.faults = () => undefined;
  await cluster.start(joiner);
  t.same(await servedAt(joiner), ['load', 'ping', 'status']);

  for (const member of founders) await cluster.start(member);
  await simulator.runUntil('serves', () => joiner.replica!.mayServe);
  t.equal(joiner.replica!.kv.localRevision(), 2);
  t.same(cluster.failures, []);
});

for (const mishap of ['broken transfer', 'slow installation']) {
  t.test(`a late founder serves no keys before its first snapshot: ${mishap}`, async (t) => {
    const retention = { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 2 ** 30 };
    const world = await started('late', 0, { retention, tuning: { flushEntries: 10 } }, 2);
    const { cluster, simulator, founders, kv, run, servedAt } = world;
    const late = founders[2]!;
    const others = founders.slice(0, 2);
    await simulator.runFor(3_000);
    for (let i = 0; i < 50; i++) await run(kv.optimisticPut(utf8(`k${i}`), key, 0 as Revision));
    const installation: PromiseWithResolvers<void> = Promise.withResolvers();
    late.faults = (step) => (step === 'installBeforeSwitch' ? installation.promise : undefined);
    await cluster.start(late);
    const replica = late.replica!;
    await simulator.runUntil('receives', () => replica.figures().isReceivingSnapshot);
    t.equal(replica.gap, 'joining');
    if (mishap === 'broken transfer') for (const member of others) cluster.kill(member);
    else await simulator.runUntil('has it all', () => !replica.figures().isReceivingSnapshot);
    t.same(await servedAt(late), ['load', 'ping', 'status']);

    installation.resolve();
    if (mishap === 'broken transfer') for (const member of others) await cluster.start(member);
    await simulator.runUntil('serves', () => replica.mayServe);
    t.equal(replica.kv.localRevision(), 52);
    t.same(cluster.failures, []);
  });
}

t.test('a member without a state rejects all but status requests and pings', async (t) => {
  const { cluster, simulator, kv, run, servedAt } = await started('stateless');
  const status = await run(kv.status());
  const process = simulator.process('empty');
  const address = 'empty:1';
  const network = cluster.network.of(process);
  await run(
    network.listen(address, (link) =>
      serveStatusOnly(
        link,
        process.clock,
        () => status,
        () => true,
      ),
    ),
  );
  t.same(await servedAt({ address }), ['ping', 'status']);
});

t.test('a stop waits until a slow disk has the note of a missed auth enable', async (t) => {
  const { cluster, simulator, leader, followers, enable } = await started('slow note');
  const [late, other] = followers;
  await cluster.stop(late);
  await enable();
  await simulator.runFor(500);
  cluster.kill(leader);
  const diskOf = late.disk.of.bind(late.disk);
  late.disk.of = (process) => {
    const disk = diskOf(process);
    const replaceFile = disk.replaceFile.bind(disk);
    disk.replaceFile = async (path, bytes) => {
      if (path === 'member.json') await delay(process.clock, 10_000);
      await replaceFile(path, bytes);
    };
    return disk;
  };
  await cluster.start(late);
  await simulator.runUntil('knows', () => late.replica!.gap === 'missedAuthentication');
  cluster.kill(other);
  await cluster.stop(late);
  await cluster.start(late);
  t.equal(late.replica!.gap, 'missedAuthentication');
});
