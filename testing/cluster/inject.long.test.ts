/** Injects and undoes every fault on one cluster of real processes, and looks for its effect. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../base/node';
import { pollUntil } from '../../base/test-support/wait';
import { openStoreAccess } from '../../setup/connect/store-access';
import type { MemberStatus, Revision } from '../../store';
import { createKvClient, type KvClient } from '../../store/wire';
import { startCluster } from '../index';
import type { Cluster, FaultName, InjectedFault, InjectOptions } from '../index';

const DAY_MS = 86_400_000;
const API = 'apiserver-1';

let cluster: Cluster;
let store: ReturnType<Cluster['connect']>;

/** What was true before the fault. */
interface Before {
  readonly leader: string;
  readonly follower: string;
  readonly replicas: readonly string[];
  readonly pids: ReadonlyMap<string, number>;
  readonly sockets: readonly number[];
  readonly logs: ReadonlyMap<string, number>;
}

type Effect = (t: Test, fault: InjectedFault, before: Before) => unknown;
type Case = readonly [effect: Effect, options?: (before: Before) => InjectOptions];

function pids(): ReadonlyMap<string, number> {
  const text = readFileSync(join(cluster.dataDir, 'up.json'), 'utf8');
  const { processes } = JSON.parse(text) as { processes: { name: string; pid: number }[] };
  return new Map(processes.map(({ name, pid }) => [name, pid]));
}

function isPaused(name: string): boolean {
  return execFileSync('ps', ['-o', 'stat=', '-p', `${pids().get(name)}`]).includes('T');
}

/** The inodes of the API server's sockets. */
function apiSockets(): readonly number[] {
  const folder = `/proc/${pids().get(API)}/fd`;
  const files = readdirSync(folder).map((fd) =>
    statSync(join(folder, fd), { throwIfNoEntry: false }),
  );
  return files.flatMap((file) => (file?.isSocket() === true ? file.ino : []));
}

function logOf(name: string, before?: Before): string {
  const log = readFileSync(join(cluster.dataDir, 'logs', `${name}.log`), 'utf8');
  return log.slice(before?.logs.get(name));
}

/** Uses a client that knows only this replica. */
async function ask<T>(name: string, call: (client: KvClient) => Promise<T>): Promise<T> {
  const { network, members } = openStoreAccess({ dataDir: cluster.dataDir });
  const endpoints = members.filter((each) => each.name === name).map(({ address }) => address);
  const { random } = systemRandom();
  const client = createKvClient({ network, endpoints, random, clock: new RealClock() });
  return call(client).finally(() => client.close());
}

const statusOf = (name: string): Promise<MemberStatus> => ask(name, (client) => client.status());

async function msOf(action: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await action();
  return performance.now() - startMs;
}

const write = (bytes = 1): Promise<unknown> => store.put('/probe', Buffer.alloc(bytes));
const stopping = (member = ''): Promise<unknown> => cluster.inject('stop', { member });

/** So many members are down, and all others run. */
const down =
  (count: number, who?: 'leader' | 'follower', isGraceful?: boolean): Effect =>
  (t, { members }, before) => {
    t.equal(members.length, count);
    const gone = [...before.pids.keys()].filter((name) => !pids().has(name));
    t.same(gone.toSorted(), members.toSorted());
    if (who !== undefined) t.equal(members[0] === before.leader, who === 'leader');
    if (isGraceful === undefined) return;
    for (const name of members) t.equal(/stopp/.test(logOf(name, before)), isGraceful);
  };

const paused: Effect = (t, { members }) => t.same([...pids().keys()].filter(isPaused), members);

const deposed: Effect = async (t, { members }, { leader }) => {
  t.same(members, [leader]);
  t.not(await cluster.leader(), leader);
  await write();
};

const leaderless: Effect = (_, { members }) =>
  pollUntil(async () =>
    (await Promise.all(members.map(statusOf))).some(({ leaderId }) => !leaderId),
  );

const slowed =
  (leastMs: number, bytes?: number): Effect =>
  async (t) =>
    t.ok((await msOf(() => write(bytes))) >= leastMs);

const reconnected: Effect = (_, __, { sockets }) =>
  pollUntil(() => apiSockets().some((socket) => !sockets.includes(socket)));

const full: Effect = async (_, { members: [name = ''] }) => {
  const put = (client: KvClient): Promise<unknown> =>
    client.optimisticPut(utf8('/full'), utf8(''), 0 as Revision);
  await pollUntil(async () => {
    await write(500_000);
    const code = await ask(name, put).catch((error: unknown) => (error as { code: string }).code);
    return code === 'RAFT_NO_SPACE';
  });
};

const resized =
  (added: number, removed: number): Effect =>
  async (t, _, { replicas }) => {
    t.equal(cluster.replicas.length, replicas.length + added - removed);
    t.ok(cluster.replicas.filter((name) => !replicas.includes(name)).length <= added);
    const { members } = await ask(await cluster.leader(), (client) => client.memberList());
    t.same(members.map(({ name }) => name).toSorted(), cluster.replicas.toSorted());
  };

const atLeader =
  (more?: InjectOptions) =>
  ({ leader }: Before): InjectOptions => ({ member: leader, ...more });
const atFollower =
  (more?: InjectOptions) =>
  ({ follower }: Before): InjectOptions => ({ member: follower, ...more });

const CASES: Readonly<Record<FaultName, Case>> = {
  kill: [down(1, 'follower', false), atFollower()],
  stop: [down(1, 'follower', true), atFollower()],
  pause: [paused, () => ({ member: API })],
  'kill-leader': [down(1, 'leader')],
  'kill-follower': [down(1, 'follower')],
  'kill-majority': [down(2)],
  'kill-all': [down(3)],
  'kill-apiserver': [(t) => t.rejects(cluster.fetch('/readyz'))],
  'stop-leader': [down(1, 'leader', true)],
  'stop-all': [down(3, undefined, true)],
  'pause-leader': [deposed],
  'pause-follower': [paused],
  'restart-each': [
    (t, _, before) => before.replicas.map((name) => t.not(pids().get(name), before.pids.get(name))),
  ],
  'lose-supervisor': [down(4)],
  'power-cut': [down(3)],
  'power-cut-one': [down(1, 'leader'), atLeader()],
  'cut-at-election': [down(3)],
  isolate: [deposed, atLeader()],
  deafen: [deposed, atLeader()],
  mute: [deposed, atLeader()],
  'isolate-leader': [deposed],
  'deafen-leader': [deposed],
  'mute-leader': [deposed],
  'wake-deposed': [deposed],
  split: [deposed, atLeader()],
  shatter: [leaderless],
  bridge: [leaderless, atFollower()],
  'isolate-apiserver': [() => pollUntil(async () => !(await cluster.fetch('/readyz')).ok)],
  flap: [leaderless, atLeader({ ms: 3_000 })],
  delay: [slowed(200), () => ({ ms: 100 })],
  throttle: [slowed(200, 25_000), () => ({ bytesPerSecond: 100_000 })],
  reset: [reconnected, () => ({ member: API })],
  'half-open': [reconnected, () => ({ member: API })],
  'slow-disk': [
    async (t, ...rest) => {
      await cluster.inject('slow-disk', { ms: 200 });
      await slowed(200)(t, ...rest);
    },
    atFollower({ ms: 200 }),
  ],
  'broken-disk': [
    (_, __, { follower }) => write().then(() => pollUntil(() => !pids().has(follower))),
    atFollower(),
  ],
  // LevelDB syncs rarely, but always at a graceful stop.
  'slow-state': [
    async (t, { members }) =>
      t.ok((await write().then(() => msOf(() => stopping(members[0])))) >= 1_500),
    atFollower({ ms: 1_500 }),
  ],
  'broken-state': [
    async (t, _, before) => {
      await write().then(() => stopping(before.follower));
      t.match(logOf(before.follower, before), /Input\/output error|EIO/);
    },
    atFollower(),
  ],
  'full-disk': [full, atFollower()],
  'no-space': [full, atFollower({ freeBytes: 0 })],
  'move-clock': [
    async (t) => {
      const body = JSON.stringify({ metadata: { name: 'late' } });
      const path = '/api/v1/namespaces/default/configmaps?dryRun=All';
      const response = await cluster.fetch(path, { method: 'POST', body });
      const { metadata } = (await response.json()) as { metadata: { creationTimestamp: string } };
      t.ok(Date.parse(metadata.creationTimestamp) > Date.now() + DAY_MS);
    },
    () => ({ member: API, offsetMs: 2 * DAY_MS }),
  ],
  'move-clocks': [
    async (t, { members: [name = ''] }) => {
      await stopping(name);
      const [time = ''] = logOf(name).trim().split('\n').at(-1)!.split(' ');
      t.ok(Date.parse(time) < Date.now() - DAY_MS);
    },
    () => ({ offsetMs: -2 * DAY_MS }),
  ],
  transfer: [async (t, _, { follower }) => t.equal(await cluster.leader(), follower), atFollower()],
  'add-member': [resized(1, 0)],
  'remove-member': [resized(0, 1), atLeader()],
  'replace-member': [resized(1, 1), atFollower()],
  'grow-and-shrink': [resized(2, 2)],
};

async function look(): Promise<Before> {
  const { replicas } = cluster;
  const leader = await cluster.leader();
  const follower = replicas.find((name) => name !== leader)!;
  const logs = new Map(replicas.map((name) => [name, logOf(name).length]));
  return { leader, follower, replicas, pids: pids(), sockets: apiSockets(), logs };
}

/** Each replica applies a new write, and the API is ready. */
async function recovered(t: Test): Promise<void> {
  const { revision } = await store.put('/probe', 'recovered');
  t.equal(cluster.replicas.length, 3);
  for (const name of cluster.replicas) {
    await pollUntil(async () => (await statusOf(name)).revision >= revision, `${name} catches up`);
  }
  await pollUntil(async () => (await cluster.fetch('/readyz')).ok);
}

t.setTimeout(900_000);
t.before(async () => {
  // With shorter timeouts, a busy machine would change the leader by itself.
  cluster = await startCluster({ controllers: false, profile: 'default' });
  store = cluster.connect();
});
t.teardown(() => cluster.stop());

t.test('each fault has a case', async (t) => {
  const names = (await cluster.injectable()).map(({ name }) => name);
  t.same(names.toSorted(), Object.keys(CASES).toSorted());
});

t.test('undoing a fault leaves the others, and what kill and pause did', async (t) => {
  const { leader, follower: member } = await look();
  const killed = await cluster.inject('kill', { member });
  const stopped = await cluster.inject('stop', { member });
  const frozen = await cluster.inject('pause', { member });
  await killed.undo();
  await killed.undo();
  t.notOk(pids().has(member), 'a second fault keeps it down');
  await t.rejects(cluster.restart(member), /until its injected fault is undone/);
  await stopped.undo();
  await cluster.resume(member);
  t.ok(isPaused(member), 'it starts into its pause');
  await cluster.pause(member);
  await frozen.undo();
  t.ok(isPaused(member));
  const again = await cluster.inject('kill', { member });
  await cluster.kill(member);
  await again.undo();
  t.notOk(pids().has(member));
  await cluster.restart(member);

  await t.rejects(cluster.inject('transfer', { member: await cluster.leader() }), /leads now/);
  await cluster.partition(leader);
  await (await cluster.inject('isolate', { member: leader })).undo();
  t.not(await cluster.leader(), leader, 'the partition stays');
  const left = [await cluster.inject('kill-all'), await cluster.inject('shatter')];
  await cluster.heal();
  for (const fault of left) await fault.undo();
  await recovered(t);
});

t.test('a seed fixes the member and the magnitude', async (t) => {
  const drawn = async (seed: number): Promise<string> =>
    (await cluster.inject('move-clock', { seed })).what;
  t.equal(await drawn(1), await drawn(1));
  t.not(await drawn(1), await drawn(2));
  await cluster.heal();
});

t.test('only a fault of the simulated disk restarts a member, and only once', async (t) => {
  const { obstacle } = (await cluster.injectable()).find(({ name }) => name === 'full-disk')!;
  if (obstacle !== undefined) return void t.pass('it can be injected', { skip: obstacle });
  const before = await look();
  const inject = async (name: FaultName): Promise<ReadonlyMap<string, number>> =>
    (await cluster.inject(name, { member: before.leader })).undo().then(pids);
  t.same(await inject('slow-disk'), before.pids);
  const moved = await inject('slow-state');
  t.same(
    [...moved].filter(([name, pid]) => pid !== before.pids.get(name)).map(([name]) => name),
    [before.leader],
  );
  t.equal(await cluster.leader(), before.leader, 'which leads again');
  t.same(await inject('slow-state'), moved);
});

for (const [name, [effect, options]] of Object.entries(CASES) as [FaultName, Case][]) {
  t.test(name, async (t) => {
    const { obstacle } = (await cluster.injectable()).find((row) => row.name === name)!;
    if (obstacle !== undefined) return void t.pass('it can be injected', { skip: obstacle });
    const before = await look();
    const fault = await cluster.inject(name, options?.(before));
    await effect(t, fault, before);
    await fault.undo();
    // These effects need a second fault to show.
    if (/^slow-|broken-state|move-clocks/.test(name)) await cluster.heal();
    await recovered(t);
  });
}
