/** When an empty member must not act. The simulator's seeds `heal.N` add faults. */
import t from 'tap';
import { realCredentials } from '../../../base/node';
import type { Network } from '../../../base/ports/network';
import { SimDisk } from '../../../base/test-support/simulator/sim-disk';
import { isMeantToVote, newMemberId } from '../../member-id';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import type { FirstStartOptions, FirstStartPorts } from './contract';
import { firstStart } from './first-start';
import { openIdentity } from '../records/identity';

const WAIT_MS = 20_000;

async function running(count = 3) {
  const cluster = new SimReplicas('heal', count, {}, { initial: 3 });
  cluster.credentials = realCredentials(4);
  await cluster.startAll();
  const leader = await cluster.leader();
  await cluster.simulator.runFor(1_000);
  const [a, b] = cluster.members.filter((each) => each !== leader) as [SimMember, SimMember];
  const ids = async () =>
    (await leader.replica!.membership.memberList()).members.map((it) => it.memberId);
  return { cluster, leader, a, b, ids };
}

/** What becomes of empty processes with the settings of `members`: their IDs, or why none. */
async function outcomes(
  { simulator, network, members: all }: SimReplicas,
  members: readonly SimMember[],
  {
    address: otherAddress,
    listenAt,
    crashAt,
    mountAt,
    findBackup,
    onWait,
    waitMs = WAIT_MS,
    ...changes
  }: Partial<FirstStartOptions> & {
    address?: string;
    listenAt?: string;
    crashAt?: string;
    mountAt?: string;
    /** Only the first member has a backup directory. */
    findBackup?: FirstStartPorts['findBackup'];
    onWait?: FirstStartPorts['onWait'];
    waitMs?: number;
  } = {},
) {
  const results = members.map(() => 'waits');
  const processes = members.map((member, i) => {
    const { memberId, disk } = member;
    const { name = member.name } = changes;
    const address = otherAddress ?? member.address;
    const process = simulator.process(`empty ${name}`);
    const others = all
      .slice(0, 3)
      .filter((each) => each.address !== member.address && each.name !== name);
    const own = network.of(process);
    const moved: Network = { ...own, listen: (at, accept) => own.listen(listenAt ?? at, accept) };
    let isMounted = false;
    firstStart(
      {
        intent: 'heal',
        name,
        members: [{ memberId, name, address }, ...others],
        location: name,
        clusterId: '00000000000000c1',
        mayFound: true,
        listenMs: 750,
        recovery: 'Recover',
        remedies: { replace: () => 'Replace it.', add: 'Add it.', adopt: 'Adopt.' },
        ...changes,
      },
      {
        network: moved,
        clock: process.clock,
        random: simulator.random.fork(`${name} ${simulator.nowMs}`),
        disk: disk.of(process),
        findBackup: i === 0 ? findBackup : undefined,
        onWait,
        requireEmpty: () => {
          if (isMounted) throw new Error('data has appeared');
        },
        faults: (step) => {
          isMounted ||= step === mountAt;
          return step === crashAt ? new Promise(() => undefined) : undefined;
        },
      },
    ).then(
      (outcome) => (results[i] = outcome.kind === 'added' ? outcome.memberId : outcome.kind),
      (error: unknown) => (results[i] = String(error)),
    );
    return process;
  });
  await simulator.runFor(waitMs);
  for (const process of processes) process.kill();
  return results;
}

t.test('a cluster is founded only if every member responds (S68)', async (t) => {
  const cluster = new SimReplicas('found', 3);
  const { members } = cluster;
  t.strictSame(await outcomes(cluster, members.slice(1)), ['waits', 'waits']);
  t.strictSame(await outcomes(cluster, members), ['founder', 'founder', 'founder']);
  t.match(await outcomes(cluster, members, { mayFound: false }), [/no member has data/]);
  await cluster.start(members[0]!);
  const clusterId = '00000000000000c2';
  t.strictSame(await outcomes(cluster, members.slice(1), { clusterId }), ['waits', 'waits']);
  t.strictSame(await outcomes(cluster, members.slice(1)), ['founder', 'founder']);
});

t.test('no connection is too slow for a founding', async (t) => {
  for (const intent of ['found', 'heal'] as const) {
    for (const ms of [800, 3_000, 20_000]) {
      const cluster = new SimReplicas('slow', 3);
      Object.assign(cluster.network.conditions, { delayMinMs: ms, delayMaxMs: ms });
      const all = await outcomes(cluster, cluster.members, { intent, waitMs: 200 * ms });
      t.strictSame(all, ['founder', 'founder', 'founder'], `${intent}, ${ms} ms each way`);
    }
  }
});

t.test('without self-healing, emptied members wait for the third, and then stop', async (t) => {
  const { cluster, leader, a, b } = await running();
  const intent = 'found';
  for (const each of cluster.members) cluster.kill(each);
  t.strictSame(await outcomes(cluster, [a, b], { intent }), ['waits', 'waits']);
  await cluster.start(leader);
  await cluster.start(b);
  t.match(await outcomes(cluster, [a], { intent }), [/already started once/]);
});

t.test('a founder that has never run starts late, beside a quorum', async (t) => {
  const cluster = new SimReplicas('late', 3);
  const [a, b, late] = cluster.members as [SimMember, SimMember, SimMember];
  for (const each of [a, b]) await cluster.start(each);
  await cluster.leader();
  cluster.kill(b);
  t.strictSame(await outcomes(cluster, [late], { intent: 'found' }), ['waits']);
  await cluster.start(b);
  t.strictSame(await outcomes(cluster, [late], { intent: 'found' }), ['founder']);
  await cluster.start(late);
  await cluster.simulator.runUntilSettled(late.replica!.kv.currentRevision());
});

t.test('emptied founders found nothing beside a member that was added later', async (t) => {
  const { cluster, leader } = await running(4);
  const founders = cluster.members.slice(0, 3);
  const added = cluster.members[3]!;
  await cluster.simulator.runUntilSettled(leader.replica!.membership.memberAdd(added));
  await cluster.simulator.runFor(3_000);
  for (const each of founders) cluster.kill(each);
  await cluster.simulator.runFor(WAIT_MS);
  for (const mayFound of [true, false]) {
    t.strictSame(await outcomes(cluster, founders, { mayFound }), ['waits', 'waits', 'waits']);
  }
  t.strictSame(await outcomes(cluster, founders, { intent: 'found' }), ['waits', 'waits', 'waits']);
});

t.test('two emptied members wait for the third, and then stop', async (t) => {
  const { cluster, leader, a, b } = await running();
  for (const each of cluster.members) cluster.kill(each);
  t.strictSame(await outcomes(cluster, [a, b]), ['waits', 'waits']);
  await cluster.start(leader);
  const stop = new RegExp(`2 of 3 voters have lost .* is on ${leader.name}, .* Recover`);
  t.match(await outcomes(cluster, [a, b]), [stop, stop]);
  t.strictSame(await outcomes(cluster, [a]), ['waits'], 'a silent member may have its data');
});

t.test('a duplicate evicts no member', async (t) => {
  const { cluster, a, b, ids } = await running();
  const before = await ids();
  t.match(await outcomes(cluster, [a], { address: 'other:1' }), [/but the cluster lists/]);
  cluster.network.bound.delete(a.address);
  t.strictSame(await outcomes(cluster, [a]), ['waits'], 'it has the address, but the other runs');
  cluster.kill(a);
  t.strictSame(await outcomes(cluster, [a], { listenAt: 'other:1' }), ['waits'], 'the reverse');
  for (const name of [b.name, 'typo']) {
    t.match(await outcomes(cluster, [a], { name }), [/but the cluster lists/]);
  }
  t.strictSame(await ids(), before);
});

t.test('with authentication and no certificates, only root replaces a member', async (t) => {
  const { cluster, leader, a, ids } = await running();
  const credentials = cluster.credentials!;
  // The simulator does not wait for bcrypt.
  credentials.isPassword = (password, hash) => Promise.resolve(password === hash);
  for (const change of [
    { kind: 'userAdd', user: 'root', passwordHash: 'secret' },
    { kind: 'userAdd', user: 'app', passwordHash: 'secret' },
    { kind: 'roleAdd', role: 'root' },
    { kind: 'userGrantRole', user: 'root', role: 'root' },
    { kind: 'enable', tokenSecret: credentials.makeSecret() },
  ] as const) {
    await cluster.simulator.runUntilSettled(leader.replica!.kv.changeAuth(change));
  }
  cluster.kill(a);
  const root = { user: 'root', password: 'secret' };
  for (const joinLogin of [undefined, { ...root, user: 'app' }, { ...root, password: 'wrong' }]) {
    t.match(await outcomes(cluster, [a], { joinLogin }), [/Cannot join the cluster/]);
  }
  const kept = (await ids()).filter((id) => id !== a.memberId);
  t.equal((await ids()).length, 3);
  const added = await outcomes(cluster, [a], { joinLogin: root });
  t.strictSame(await ids(), [...kept, ...added].sort());
});

t.test('a permanent learner stays one, even if it crashes at each step', async (t) => {
  const { cluster, leader, ids } = await running(4);
  const learner = cluster.members[3]!;
  await cluster.simulator.runUntilSettled(leader.replica!.membership.memberAdd(learner));
  cluster.kill(learner);
  for (const crashAt of ['healBeforeRemove', 'healBeforeAdd', 'healAfterAdd']) {
    t.strictSame(await outcomes(cluster, [learner], { crashAt }), ['waits']);
    learner.disk.powerCut();
  }
  const [memberId = ''] = await outcomes(cluster, [learner]);
  t.ok((await ids()).includes(memberId) && !isMeantToVote(memberId));
});

t.test("a client does not adopt an empty member's guess of the cluster", async (t) => {
  const { cluster, a } = await running();
  cluster.kill(a);
  const { kv, process } = cluster.client([a.address]);
  let revision: Promise<number> | undefined;
  process.clock.after(WAIT_MS - 1_000, () => void (revision = kv.currentRevision()));
  await outcomes(cluster, [a], {
    clusterId: '00000000000000c2',
    members: [a, { ...a, name: 'down', address: 'down:1' }],
  });
  await cluster.start(a);
  t.equal(await cluster.simulator.runUntilSettled(revision!), 1);
});

t.test("a client's error names the founder that an empty member waits for", async (t) => {
  const cluster = new SimReplicas('named', 3);
  const [a, b] = cluster.members as [SimMember, SimMember];
  const { kv, process } = cluster.client([a.address]);
  let failure: unknown;
  process.clock.after(
    1_000,
    () => void kv.currentRevision().catch((error: unknown) => (failure = error)),
  );
  await outcomes(cluster, [a, b], { intent: 'found' });
  t.match(failure, { message: /no data yet, and waits: .* every member, but r3 at .* Start all/ });
});

t.test('a configured peer that has joined under another ID is not dialled twice', async (t) => {
  const { cluster, leader, a } = await running();
  const seed = { memberId: '0000000000000099', name: 'r4', address: 'r4:1' };
  const memberId = newMemberId(cluster.simulator.random, 'voter');
  await cluster.stop(a);
  await cluster.start(a, { peers: [...cluster.members, seed] });
  const dialled = () => a.replica!.peers().flatMap((it) => (it.address === 'r4:1' ? it.id : []));
  await cluster.simulator.runFor(1_000);
  t.strictSame(dialled(), [seed.memberId]);
  await cluster.simulator.runUntilSettled(
    leader.replica!.membership.memberAdd({ ...seed, memberId }),
  );
  await cluster.simulator.runFor(1_000);
  t.strictSame(dialled(), [memberId]);
});

t.test('a healed member may create its WAL once, although its name has run (R66)', async (t) => {
  const { cluster, leader } = await running();
  const { simulator } = cluster;
  const [blank] = new SimReplicas('blank', 1).members as [SimMember];
  const disk = new SimDisk(simulator, 'new');
  const empty = { ...blank, name: 'new', address: 'new:1', disk };
  const [memberId = ''] = await outcomes(cluster, [empty]);
  const healed = { ...empty, memberId };
  // Its state must stay empty, or that alone would forbid a new WAL.
  for (const each of cluster.members) cluster.kill(each);
  const config = { isJoining: true, isLogCreationAllowed: false, peers: [leader, healed] };
  await cluster.start(healed, config);
  cluster.kill(healed);
  disk.powerCut();
  const files = disk.of(simulator.process('operator'));
  for (const path of disk.paths().filter((each) => each.startsWith('wal/'))) {
    await simulator.runUntilSettled(files.remove(path));
  }
  await t.rejects(cluster.start(healed, config), /WAL .* is missing/);
});

t.test('two directories of one founder never both serve (S68)', async (t) => {
  const cluster = new SimReplicas('twins', 3);
  const [a, b, c] = cluster.members as [SimMember, SimMember, SimMember];
  const twin = { ...a };
  cluster.wipe(twin);
  t.strictSame(await outcomes(cluster, [twin, b, c]), ['founder', 'founder', 'founder']);
  // Neither of the others has started its replica, so they may agree again.
  t.strictSame(await outcomes(cluster, [a, b, c]), ['founder', 'founder', 'founder']);
  await cluster.start(twin);
  await cluster.start(c);
  await cluster.simulator.runFor(WAIT_MS);
  t.match(await cluster.statuses(), [{ term: 0 }]);
  cluster.kill(twin);
  t.strictSame(await outcomes(cluster, [b]), ['founder'], 'a crash does not lose its log ID');
  await cluster.start(a);
  await cluster.start(b);
  await cluster.leader();
  await cluster.simulator.runFor(1_000);

  cluster.kill(b);
  const files = b.disk.of(cluster.simulator.process('operator'));
  const stored = await cluster.simulator.runUntilSettled(openIdentity({ disk: files }));
  const record = stored.value.firstStart;
  t.strictSame([record?.logs.length, record?.unusedLogId], [3, undefined]);
  await cluster.simulator.runUntilSettled(files.remove('wal'));
  const [outcome = ''] = await outcomes(cluster, [b]);
  t.ok(isMeantToVote(outcome), 'a log ID is used once, even if only the WAL and state are lost');
});

t.test('a member changes nothing once its directory is no longer empty', async (t) => {
  for (const step of ['healBeforeRemove', 'healBeforeAdd', 'healAfterAdd']) {
    const { cluster, a, ids } = await running();
    cluster.kill(a);
    t.match(await outcomes(cluster, [a], { mountAt: step }), [/data has appeared/]);
    const after = await ids();
    t.equal(after.includes(a.memberId), step === 'healBeforeRemove');
    t.equal(after.length, step === 'healBeforeAdd' ? 2 : 3);
  }
});

t.test('a healing continues in a cluster that only its former entry identified', async (t) => {
  const { cluster, leader, a, ids } = await running();
  cluster.kill(a);
  const gone = { memberId: '0000000000000099', name: 'gone', address: 'gone:1' };
  const stale = { clusterId: '00000000000000c2', members: [a, leader, gone] };
  t.strictSame(await outcomes(cluster, [a], { ...stale, crashAt: 'healBeforeAdd' }), ['waits']);
  t.equal((await ids()).length, 2);
  const [memberId = ''] = await outcomes(cluster, [a], stale);
  t.ok((await ids()).includes(memberId));
});

t.test(
  "one member's backups keep all from founding, and a hung search none from healing",
  async (t) => {
    const empty = new SimReplicas('backups', 3);
    const hangs = () => new Promise<undefined>(() => undefined);
    for (const findBackup of [hangs, () => Promise.reject(new Error('EIO'))]) {
      t.strictSame(await outcomes(empty, empty.members, { findBackup }), [
        'waits',
        'waits',
        'waits',
      ]);
    }
    const findBackup = () => Promise.resolve('FILE');
    t.match(await outcomes(empty, empty.members, { findBackup }), [
      /restore FILE/,
      'waits',
      'waits',
    ]);
    const { cluster, a } = await running();
    cluster.kill(a);
    t.ok(isMeantToVote((await outcomes(cluster, [a], { findBackup: hangs }))[0]!));
  },
);

t.test('a joiner says why a peer with a leader cannot confirm its list', async (t) => {
  const { cluster, leader, a, b } = await running();
  for (const each of [a, b]) cluster.kill(each);
  const reasons: string[] = [];
  const onWait = ({ reason }: { reason: string }) => void reasons.push(reason);
  const joiner = { intent: 'join', name: 'new', onWait } as const;
  t.strictSame(await outcomes(cluster, [a], joiner), ['waits']);
  t.match(reasons[0], `${leader.address} names a leader, but a read failed (`);
  t.match(reasons.at(-1), `${leader.address} has no leader`);
});
