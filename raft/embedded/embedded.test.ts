/** Embedded members that replicate a list, on simulated time, disks and network. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { nullLogger } from '../../base/ports/logger';
import { isLongRun } from '../../base/test-support/run-size';
import { SimDisk } from '../../cluster-test/sim/devices/sim-disk';
import { SimNetwork } from '../../cluster-test/sim/devices/sim-network';
import { Simulator, type SimProcess } from '../../cluster-test/sim/engine/simulator';
import { RAFT_UP, toMemberId } from '../core';
import { isRaftError, type RaftError } from '../errors';
import { EmbeddedMember } from './embedded-member';
import type { EmbeddedOptions } from './options';
import { decodeValue, encodeValue } from './value-codec';

const FOUNDERS = ['a', 'b', 'c'];
const addresses = (names: readonly string[]) => new Map(names.map((name) => [name, `${name}:1`]));

interface Life {
  readonly process: SimProcess;
  readonly member: EmbeddedMember;
  readonly state: { items: string[]; applies: number };
}

class Cluster {
  readonly simulator: Simulator;
  readonly network: SimNetwork;
  readonly disks = new Map<string, SimDisk>();
  readonly lives = new Map<string, Life>();

  constructor(seed: string) {
    this.simulator = new Simulator(seed);
    this.network = new SimNetwork(this.simulator);
  }

  static async start(seed: string): Promise<Cluster> {
    const cluster = new Cluster(seed);
    for (const name of FOUNDERS) await cluster.start(name);
    await cluster.run(cluster.at('a').propose('first'));
    return cluster;
  }

  async start(name: string, extra: Partial<EmbeddedOptions> = {}): Promise<Life> {
    const { simulator, disks } = this;
    const process = simulator.process(name);
    if (!disks.has(name)) disks.set(name, new SimDisk(simulator, name));
    const state = { items: [] as string[], applies: 0 };
    const opening = EmbeddedMember.open({
      clusterId: '00000000000000c1',
      name,
      members: addresses([...new Set([...FOUNDERS, name])]),
      idOf: (each) => toMemberId(crc32(utf8(each)).toString(16).padStart(16, '0')),
      isJoining: !FOUNDERS.includes(name),
      machine: {
        apply: (item) => {
          state.applies += 1;
          if (item === 'bad') throw new RangeError('a bad item');
          return state.items.push(item as string);
        },
        snapshot: () => state.items,
        restore: (items) => (state.items = items as string[]),
      },
      settings: RAFT_UP,
      requestTimeoutMs: 3_000,
      snapshotEveryEntries: 10,
      walSegmentBytes: 16 * 1024,
      isMutuallyAuthenticated: false,
      directory: name,
      disk: disks.get(name)!.of(process),
      network: this.network.of(process),
      clock: process.clock,
      random: simulator.random.fork(`${name} ${simulator.eventCount}`),
      logger: nullLogger,
      ...extra,
    });
    const life = { process, state, member: await this.run(opening) };
    this.lives.set(name, life);
    return life;
  }

  run<T>(promise: Promise<T>): Promise<T> {
    return this.simulator.runUntilSettled(promise);
  }

  at(name: string): EmbeddedMember {
    return this.lives.get(name)!.member;
  }

  items(name: string): Promise<string[]> {
    const { member, state } = this.lives.get(name)!;
    return this.run(member.read(() => [...state.items]));
  }

  async fill(count: number): Promise<void> {
    const [life] = this.lives.values();
    for (let i = 0; i < count; i++) await this.run(life!.member.propose(`item ${i}`));
  }

  powerCut(name: string): void {
    this.lives.get(name)!.process.kill();
    this.lives.delete(name);
    this.disks.get(name)!.powerCut();
  }

  /** The leader, then the followers. */
  roles(): [string, string, string] {
    const rank = (name: string) => Number(this.at(name).status().isLeader);
    return [...this.lives.keys()].sort((x, y) => rank(y) - rank(x)) as [string, string, string];
  }
}

t.test('any member proposes and reads, and gets the result of apply', async (t) => {
  const cluster = await Cluster.start('any');
  for (const [i, name] of FOUNDERS.entries()) {
    t.equal(await cluster.run(cluster.at(name).propose(name)), i + 2);
    for (const other of FOUNDERS) t.equal((await cluster.items(other)).at(-1), name);
  }
  await t.rejects(cluster.run(cluster.at('b').propose('bad')), {
    code: 'RAFT_APPLY_FAILED',
    cause: { message: 'a bad item' },
  });
  t.equal(await cluster.run(cluster.at('b').propose('next')), 5, 'the cluster goes on');
});

t.test('an isolated leader serves no read, and says what it knows of a write', async (t) => {
  const cluster = await Cluster.start('isolated');
  const [leader, ...others] = cluster.roles();
  cluster.network.partition([leader], others);
  const member = cluster.at(leader);
  const read = t.rejects(
    member.read(() => 'stale'),
    { code: 'RAFT_NO_LEADER' },
  );
  const unknown = { code: 'RAFT_OUTCOME_UNKNOWN', outcome: 'unknown' };
  await t.rejects(cluster.run(member.propose('appended')), unknown);
  await cluster.run(read);
  const none = { code: 'RAFT_NO_LEADER', outcome: 'none' };
  await t.rejects(cluster.run(member.propose('never offered')), none);
  await t.rejects(cluster.run(member.removeMember(others[0])), none);
});

t.test('a restart restores the snapshot and replays only the rest', async (t) => {
  const cluster = await Cluster.start('restart');
  await cluster.fill(45);
  const before = await cluster.items('a');
  for (const name of FOUNDERS) cluster.powerCut(name);
  for (const name of FOUNDERS) await cluster.start(name);
  for (const name of FOUNDERS) {
    t.strictSame(await cluster.items(name), before);
    t.ok(cluster.lives.get(name)!.state.applies <= 20);
  }
});

t.test('replayed commands do not resolve the proposals of a restarted member', async (t) => {
  const cluster = await Cluster.start('replay');
  const [leader, ...followers] = cluster.roles();
  const name = followers.find((each) => each !== 'a')!;
  // Its first proposals commit without its knowledge.
  await cluster.simulator.runFor(100);
  cluster.network.cut(leader, name);
  for (const item of ['1', '2', '3']) void cluster.at(name).propose(item);
  await cluster.simulator.runFor(20);
  cluster.powerCut(name);
  const { member } = await cluster.start(name);
  const lengths = Promise.all(['x', 'y', 'z'].map((item) => member.propose(item)));
  cluster.network.heal();
  t.strictSame((await cluster.run(lengths)).toSorted(), [5, 6, 7]);
});

t.test(
  'a forwarded proposal that reaches the leader in a later term is applied once',
  async (t) => {
    const cluster = await Cluster.start('late');
    const { network, simulator } = cluster;
    const [leader, follower, third] = cluster.roles();
    const { term } = cluster.at(leader).status();
    // The proposal is held on its way, and the leader loses its quorum with the longest log.
    cluster.powerCut(third);
    network.clog(follower, leader);
    network.clog(follower, third);
    const proposals = [cluster.at(follower).propose('late'), cluster.at(leader).propose('second')];
    await simulator.runUntil('it steps down', () => !cluster.at(leader).status().isLeader);
    await cluster.start(third);
    await simulator.runUntil('it leads again', () => cluster.at(leader).status().isLeader);
    network.heal();
    await cluster.run(Promise.all(proposals));
    t.ok(cluster.at(leader).status().term > term);
    await simulator.runFor(100);
    t.strictSame((await cluster.items(follower)).toSorted(), ['first', 'late', 'second']);
  },
);

t.test('a member that missed compacted entries catches up by snapshot', async (t) => {
  const cluster = await Cluster.start('compacted');
  cluster.powerCut('c');
  await cluster.simulator.runFor(1_000);
  await cluster.fill(60);
  const { state } = await cluster.start('c');
  t.equal((await cluster.items('c')).length, 61);
  t.ok(state.applies <= 1, `${state.applies} commands applied`);
});

t.test('members are added and removed through a follower', async (t) => {
  const cluster = await Cluster.start('members');
  const [leader, follower] = cluster.roles();
  const via = cluster.at(follower);
  const roleOfD = () => via.status().members.find(({ id }) => id === 'd')?.role;
  await t.rejects(cluster.run(via.addMember('d', 'd:1')), { message: /has not caught up/ });
  t.equal(roleOfD(), 'learner');
  await cluster.start('d');
  await cluster.run(via.addMember('d', 'd:1'));
  await cluster.run(via.addMember('d', 'd:1'));
  t.equal(roleOfD(), 'voter');
  t.strictSame(await cluster.items('d'), ['first']);

  await cluster.run(via.removeMember(leader));
  t.equal(await cluster.run(cluster.at(leader).ended), 'removed');
  for (const [change, message] of [
    [() => via.addMember(leader, 'x:1'), /cannot be reused/],
    [() => via.addMember('d', 'x:1'), /"d" is a member at d:1/],
    [() => via.addMember('e', 'd:1'), /"d" is a member at d:1/],
    [() => via.removeMember('e'), /"e" is not a member/],
  ] as const) {
    await t.rejects(cluster.run(change()), { code: 'RAFT_CONF_CHANGE_REFUSED', message });
  }
  cluster.powerCut('d');
  await cluster.start('d');
  t.equal(await cluster.run(cluster.at('d').propose('after a restart')), 2);
});

t.test('members remove themselves, down to the last one', async (t) => {
  const cluster = await Cluster.start('shrink');
  const [first, second, last] = cluster.roles();
  for (const name of [first, second]) {
    await cluster.run(cluster.at(name).removeMember(name));
    t.equal(await cluster.run(cluster.at(name).ended), 'removed');
  }
  await t.rejects(cluster.run(cluster.at(last).removeMember(last)), /no voter would be left/);
  t.equal(await cluster.run(cluster.at(last).propose('alone')), 2);
});

t.test('a leader that stops finishes its proposals and hands over', async (t) => {
  const cluster = await Cluster.start('stop');
  const [leader, follower] = cluster.roles();
  const member = cluster.at(leader);
  const pending = member.propose('last');
  await cluster.run(member.stop());
  t.equal(await pending, 2);
  t.not(cluster.at(follower).status().leader, leader);
  await t.rejects(member.propose('late'), { code: 'RAFT_STOPPED', outcome: 'none' });
});

t.test('a member with a wiped directory is kept out (R66)', async (t) => {
  const cluster = await Cluster.start('wiped');
  await cluster.simulator.runFor(500);
  for (const name of FOUNDERS) cluster.powerCut(name);
  cluster.disks.delete('c');
  await cluster.start('a');
  await cluster.start('b');
  await cluster.items('a');
  await cluster.start('c');
  await t.rejects(cluster.items('c'), { message: /log ID mismatch/ });
});

t.test('a new member that forgot `join` fails instead of counting another quorum', async (t) => {
  const cluster = await Cluster.start('forgot');
  const { member } = await cluster.start('d', { isJoining: false });
  const failure = t.rejects(member.ended, { code: 'RAFT_CONFIG_INVALID', message: /join: true/ });
  await cluster.run(cluster.at('a').addMember('d', 'd:1', { learner: true }));
  await cluster.run(failure);
});

t.test(
  'under power cuts and partitions, each outcome is true and nothing is doubled',
  async (t) => {
    for (let seed = 0; seed < (isLongRun ? 40 : 2); seed++) {
      const cluster = await Cluster.start(`faults ${seed}`);
      const { simulator, network } = cluster;
      const random = simulator.random.fork('test');
      const positions = new Map<string, number>();
      const errors = new Map<string, RaftError>();
      for (let step = 0; step < 300; step++) {
        const item = `item ${step}`;
        cluster
          .at(random.pick(FOUNDERS))
          .propose(item)
          .then(
            (length) => positions.set(item, Number(length) - 1),
            (error: unknown) => errors.set(item, error as RaftError),
          );
        await simulator.runFor(random.unit() ** 4 * 100);
        const name = random.pick([cluster.roles()[0], random.pick(FOUNDERS)]);
        const dice = random.below(40);
        if (dice === 0) network.partition([name], FOUNDERS);
        else if (dice < 3) network.heal();
        else if (dice === 3) {
          cluster.powerCut(name);
          await cluster.start(name);
        }
      }
      network.heal();
      await simulator.runFor(6_000);
      const items = await cluster.items('a');
      const wrong = [
        ...items.filter((item, i) => items.indexOf(item) !== i),
        ...[...positions].filter(([item, position]) => items[position] !== item),
        ...[...errors].filter(
          ([item, e]) => !isRaftError(e) || (e.outcome === 'none' && items.includes(item)),
        ),
      ];
      t.strictSame(wrong, [], `seed ${seed}: ${positions.size} results, ${errors.size} errors`);
      t.ok(positions.size > 50);
      t.strictSame([await cluster.items('b'), await cluster.items('c')], [items, items]);
    }
  },
);

t.test('values survive the round trip, or are rejected by name', (t) => {
  const shared = { x: 1 };
  for (const value of [null, '', '\ud800', 0.1, [shared, shared], Buffer.from([0, 255])]) {
    t.strictSame(decodeValue(encodeValue(value, 'v')), value);
  }
  const circular: unknown[] = [];
  circular.push(circular);
  for (const [value, message] of [
    [undefined, /but v is undefined/],
    [{ users: new Map() }, /but v\.users is Map/],
    [{ a: [1, NaN] }, /but v\.a\[1\] is NaN/],
    [[undefined], /but v\[0\] is undefined/],
    [{ at: new Date(0) }, /but v\.at is 1970/],
    [{ data: Buffer.alloc(1) }, /but v\.data is <Buffer/],
    [new SimNetwork(new Simulator('class')), /but v is SimNetwork/],
    [1n, /but v is 1n/],
    [circular, /but v\[0\] is a circular reference/],
  ] as const) {
    t.throws(() => encodeValue(value, 'v'), { name: 'TypeError', message });
  }
  t.end();
});
