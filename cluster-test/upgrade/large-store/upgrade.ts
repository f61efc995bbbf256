/**
 * Goal: a large store with TLS loses nothing in an upgrade.
 * Method: the steps of docs/upgrading.md, under writes, reads and a watch. Each member leads after
 * its replacement. The first member is away for so long that it needs a snapshot from the old
 * release. Afterwards every member's keys are compared with the clients' history.
 */
import type { Test } from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import type { StoreClient } from '../../../runtime/store-entry';
import { KvLoad } from '../../end-to-end/commands/kv-load';
import { KEELSON, type RollingMember } from '../../end-to-end/etcd-users/rolling-members';
import { judgeRevisionOrder } from '../../fault-injection/check';
import { eventually } from '../../launch/process-cluster';
import { Workspace } from '../../launch/workspace';
import { outputOf } from '../command';
import { LAST_RELEASE, releasedCommand } from '../release';
import { Bulk, describeValue } from './bulk';
import {
  DELETED,
  expectKept,
  expectRestored,
  leaveKeepsake,
  planOf,
  planUndelete,
  undelete,
  type Keepsake,
  type Undeleter,
} from './keepsakes';
import { SecureCluster, type Identity } from './secure-cluster';

const MIB = 2 ** 20;
const FLAGS = {
  // A quarter of the quota must hold all overwritten bulk, or the retained deletions give way.
  'quota-backend-bytes': String(8_192 * MIB),
  'retained-log-bytes': String(16 * MIB),
} as const;
/** Exceeds the retained log together with the WAL that a member keeps anyway. */
const MISSED_MIB = 160;
const RENEWED_TTL_SECONDS = 60;
const SNAPSHOT_MS_MAX = 300_000;

/** The cluster, and all that its clients expect of it. */
interface Scene {
  readonly cluster: SecureCluster;
  readonly store: StoreClient;
  readonly load: KvLoad;
  readonly bulk: Bulk;
  readonly mib: number;
  readonly keepsakes: Keepsake[];
}

/** Runs the test with `mib` MiB of values. */
export async function upgradeLargeStore(t: Test, mib: number): Promise<void> {
  if (!(mib > 0)) throw new Error('KEELSON_UPGRADE_MIB must be a number above 0');
  const old = releasedCommand(LAST_RELEASE);
  const scene = await startScene(t, old, mib);
  const { cluster, store, load, keepsakes } = scene;
  const lease = await store.lease(RENEWED_TTL_SECONDS);
  const early = await cluster.addUser('early', DELETED);
  const beforeDeletions = new Date().toISOString();
  const founded = await addKeepsake(scene, 'founded');
  const late = await cluster.addUser('late', DELETED);

  await replaceAll(t, scene);
  await expectPlan(t, undeleter(cluster, early), founded, 'an earlier user');
  // The checker would take a restored value for a write that took effect twice.
  t.strictSame(
    judgeRevisionOrder(await load.stop()).slice(0, 20),
    [],
    'the history is linearizable',
  );
  t.strictSame(load.problems, [], 'clients saw only retriable errors');

  const { exitCode, stdout, stderr } = await planUndelete(undeleter(cluster, late), founded);
  t.equal(exitCode, 1, 'a later user gets no plan');
  t.match(stdout + stderr, /compacted/, "that user's history is compacted");
  const since = [`--prefix=${DELETED}`, `--since=${beforeDeletions}`, '--yes'];
  const restore = await undelete(undeleter(cluster), ...since);
  t.equal(restore.exitCode, 0, 'undelete reaches back to a time before the upgrade', restore);
  for (const keepsake of keepsakes) await expectRestored(t, store, keepsake);
  t.notOk(lease.signal.aborted, 'a lease was renewed throughout');
  await lease.revoke();

  for (const member of cluster.members) await member.stop();
  for (const { name, dataDir } of cluster.members) {
    await t.resolves(outputOf(KEELSON, 'verify', dataDir), `the files of ${name} are sound`);
  }
}

/** Founds a cluster of the old release, and fills it under the load. */
async function startScene(t: Test, command: string, mib: number): Promise<Scene> {
  const workspace = new Workspace('large-upgrade');
  t.teardown(() => workspace.close());
  const cluster = await SecureCluster.start(workspace, command, FLAGS);
  const store = cluster.connect();
  t.teardown(() => store.close());
  const load = new KvLoad({
    dataDir: workspace.directory,
    endpoints: cluster.endpoints,
    ...cluster.root,
    writers: 2,
    readers: 1,
    random: new SeededRandom('large'),
    describe: describeValue,
  });
  t.teardown(() => load.close());
  const bulk = new Bulk(store, mib);
  await bulk.write(mib);
  return { cluster, store, load, bulk, mib, keepsakes: [] };
}

/** Leaves a keepsake, and compacts its history. */
async function addKeepsake({ store, load, keepsakes }: Scene, name: string): Promise<Keepsake> {
  const keepsake = await leaveKeepsake(store, name);
  keepsakes.push(keepsake);
  // A compaction keeps the changes of its own revision, and ends a watch that is behind it.
  const revision = keepsake.deletedRevision + 1;
  await eventually('the watch passes the deletion', () => {
    return (load.events.at(-1)?.revision ?? 0) > revision;
  });
  await store.compact(revision);
  return keepsake;
}

/** Replaces one member after the other, and then checks everything. */
async function replaceAll(t: Test, scene: Scene): Promise<void> {
  const { cluster, load, bulk } = scene;
  for (const [index, member] of cluster.members.entries()) {
    await member.stop();
    if (index === 0) await bulk.write(MISSED_MIB);
    await moreWrites(load);
    await member.restart({}, KEELSON);
    if (index === 0) {
      await awaitSnapshot(member);
      // The old release still leads, so it grants a lease that this one must end.
      await addKeepsake(scene, 'mixed');
    }
    await cluster.makeLeader(member);
    await moreWrites(load);
  }
  await expectData(t, scene);
  for (const keepsake of scene.keepsakes) {
    await expectKept(t, scene.store, keepsake);
    await expectPlan(t, undeleter(cluster), keepsake, 'root');
  }
}

async function moreWrites(load: KvLoad): Promise<void> {
  const before = load.acknowledged;
  await eventually('writes are acknowledged', () => load.acknowledged > before + 200);
}

async function awaitSnapshot(member: RollingMember): Promise<void> {
  await eventually(
    () => `${member.name} installs a snapshot. Its log:\n${member.log}`,
    () => member.log.includes('installed a snapshot'),
    SNAPSHOT_MS_MAX,
  );
}

/** Every member is healthy, and has each acknowledged write. */
async function expectData(t: Test, scene: Scene): Promise<void> {
  const { cluster, store, load, bulk, mib } = scene;
  const history = await load.historySoFar(cluster.endpoints);
  const { writes, reads, events, finalStates } = history;
  t.comment(`${writes.length} writes, ${reads.length} reads, ${events.length} events`);
  t.strictSame(load.problems, [], 'clients saw only retriable errors');
  t.strictSame(
    judgeRevisionOrder(history).slice(0, 20),
    [],
    'the history is linearizable, and every member has its state',
  );
  t.strictSame(
    finalStates.map((state) => bulk.wrongKeysIn(state)),
    [[], [], []],
    `every member has all ${mib} MiB`,
  );
  for (const endpoint of await store.endpointStatus()) {
    if (!endpoint.reachable) throw new Error(`${endpoint.address}: ${endpoint.reason}`);
    const { name: member, databaseBytes, rebuiltMs, alarms } = endpoint.status;
    const reportedMib = Math.round(databaseBytes / MIB);
    t.ok(reportedMib >= mib, `${member} reports ${reportedMib} MiB`);
    t.strictSame(
      { rebuiltMs, alarms },
      { rebuiltMs: 0, alarms: [] },
      `${member} was not rebuilt, and has no alarm`,
    );
  }
}

async function expectPlan(t: Test, by: Undeleter, keepsake: Keepsake, user: string): Promise<void> {
  const { stdout, stderr } = await planUndelete(by, keepsake);
  t.match(stdout + stderr, planOf(keepsake), `${keepsake.name}: ${user} can undelete the keys`);
}

function undeleter(cluster: SecureCluster, identity: Identity = cluster.root): Undeleter {
  return { command: KEELSON, identity, endpoints: cluster.endpoints };
}
