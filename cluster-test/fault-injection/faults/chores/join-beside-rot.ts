/** A new member joins while a table of a running replica, mostly the leader, is damaged. */
import { checkTransfers, type TransferSample } from '../../check/transfer-check';
import { snapshotsOf } from '../../harness/catch-up';
import { drawBetween } from '../../harness/draw-between';
import { countLogged } from '../../harness/member-log';
import { waitUntil } from '../../harness/processes';
import { damageTable } from '../../harness/table-damage';
import type { TestCluster } from '../../harness/test-cluster';
import { fillTo, isInBulkValue } from '../../load/bulk';
import { pause } from '../../load/notebook';
import { corruptState } from '../catch-up-faults';
import { underway, type Ongoing } from '../../../../testing/faults/table/fault';
import type { Scene } from '../fault';
import { addReplica, remove } from '../../../../testing/faults/table/member-faults';
import { described, followerOf, leaderOf } from '../../../../testing/faults/table/victims';
import { defragment } from './defrag';
import { probeDuring, type Probing } from './probe';
import { drawStateMib } from './state-size';

const MIB = 1024 * 1024;
/** By default, a first table is written at 16 MiB, and from there on a leader sends its files. */
const STATE_MIB = [24, 64] as const;
/** From the new member's start to the damage, which so comes just before or during its transfer. */
const DELAY_MS = [1, 300] as const;
const JOIN_MS_MAX = 180_000;
const LOOK_MS = 100;

/** Adds a learner, damages a replica, and removes the learner when it has caught up. */
export async function joinBesideRot(scene: Scene): Promise<Ongoing> {
  const { cluster, random } = scene;
  const stateMib = drawStateMib(scene, STATE_MIB);
  const delayMs = drawBetween(DELAY_MS, random);
  const kv = cluster.storeClient();
  await fillTo(kv, stateMib * MIB, random).finally(() => kv.close());
  const victim = random.below(4) === 0 ? followerOf(scene) : leaderOf(scene);
  // The clients keep reading the newest tables. As in a large store, most should be left alone.
  await defragment(scene, victim);
  const learner = await addReplica(cluster);
  await waitUntil(`${learner} starts`, () => cluster.replicas.includes(learner));
  await cluster.process(learner).started();
  await pause(delayMs);
  const damagedMs = performance.now();
  // The simulated disk would take the damage for a change that it has missed.
  cluster.disks?.detach(victim);
  // Other damage may hide a key for some seconds, which the history's checks would not excuse.
  const flip = { kind: 'flip', isTarget: isInBulkValue } as const;
  const damage =
    damageTable(cluster.directoryOf(victim), flip, random)?.what ?? 'no table to damage';
  cluster.disks?.attach(victim);
  const what = `${learner} joins ${stateMib} MiB; ${described(scene, victim)}: ${damage}`;
  const probe = cluster.storeClient();
  const chore = ({ signal }: Probing): Promise<void> => awaitJoin(scene, learner, signal);
  const done = probeDuring(scene, { kv: probe, chore }).finally(async () => {
    probe.close();
    scene.count('transfers beside damage', snapshotsOf(cluster, learner));
    await remove(cluster, learner);
    await rebuild(cluster, victim, damagedMs);
  });
  // A merge can give the damage a valid checksum, so the learner too may exit and rebuild.
  return underway(done, what, [victim, learner]);
}

/** Resolves when the learner has applied what was committed at the call. */
async function awaitJoin(scene: Scene, learner: string, signal: AbortSignal): Promise<void> {
  const { cluster, observer } = scene;
  const goal = Math.max(1, ...observer.now.members.map(({ commitIndex }) => commitIndex));
  const endMs = performance.now() + JOIN_MS_MAX;
  const samples: TransferSample[] = [];
  while (!signal.aborted) {
    const { members } = observer.now;
    if (members.some(({ name, appliedIndex }) => name === learner && appliedIndex >= goal)) return;
    samples.push({
      term: Math.max(...members.map(({ term }) => term)),
      begun: snapshotsOf(cluster, learner),
      installed: countLogged(cluster, learner, /installed a snapshot/),
    });
    const violation = checkTransfers(learner, samples);
    if (violation !== undefined) throw violation;
    if (performance.now() > endMs) {
      throw new Error(`${learner} has not caught up within ${JOIN_MS_MAX / 1_000} s`);
    }
    await pause(LOOK_MS);
  }
}

/** Damage that the replica has not found yet must not surface beside a later fault. */
async function rebuild(cluster: TestCluster, name: string, damagedMs: number): Promise<void> {
  const victim = cluster.process(name);
  if (!cluster.ownEnds.some((end) => end.name === name && end.atMs > damagedMs)) {
    await victim.kill();
    corruptState(cluster, name);
    victim.start();
  }
  await victim.ready();
}
