/**
 * The administrator restores a backup after the cluster has gone on, perhaps twice, and may forget
 * to stop an old member. No revision comes again, and a watch on the old cluster ends (S97).
 */
import { utf8 } from '../../../base/encoding/bytes';
import { nullLogger } from '../../../base/ports/logger';
import type { SimProcess } from '../../../base/test-support/simulator';
import { createLog } from '../../../raft';
import { planRestore, restoreState, type StreamedSnapshot } from '../../../backup/state/restore';
import { newMemberId } from '../../../store/member-id';
import type { MemberAddress } from '../../../store/membership';
import { markProvisional } from '../../../store/replica';
import { createKvClient } from '../../../store/wire';
import { openRemoteSnapshot } from '../../../store/wire/client/remote-snapshot';
import { untilWritten } from './data-checks';
import type { Machine } from './machine';
import { disturbRaise } from './raises';
import { areAllVoters } from './repair';
import type { Site } from './site';
import type { Volume } from './volume';

const WORK_MS = 2_000;
const WITHIN_MS = 60_000;

/** A backup, the keys that it may have, and the IDs that each restore of it gets. */
interface Saved {
  readonly snapshot: StreamedSnapshot;
  readonly keys: ReadonlySet<string>;
  readonly clusterId: string;
  readonly members: readonly MemberAddress[];
}

/** Needs a whole cluster without faults. Leaves the restored one, for a repair to complete. */
export async function restoreBackup(site: Site, seats: readonly Machine[]): Promise<void> {
  const process = site.simulator.process('restorer');
  const saved = await save(site, process, seats);
  await replaceCluster(site, process, seats, { saved, keepsOldMember: site.chance(0.4) });
  if (site.chance(0.5) && (await site.until(WITHIN_MS, () => areAllVoters(seats)))) {
    site.count('secondRestore');
    await replaceCluster(site, process, seats, { saved, keepsOldMember: false });
  }
  process.kill();
}

async function save(site: Site, process: SimProcess, seats: readonly Machine[]): Promise<Saved> {
  const reading = await openRemoteSnapshot({
    network: site.network.of(process),
    clock: process.clock,
    address: `${site.random.pick(seats).name}:1`,
    serializable: false,
    silenceMs: WITHIN_MS,
  });
  const all: Uint8Array[] = [];
  for (let piece = await reading.next(); piece; piece = await reading.next()) {
    all.push(Uint8Array.from(piece));
  }
  reading.close();
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (const piece of all) yield await Promise.resolve(piece);
  }
  const snapshot = { madeMs: 0, header: Uint8Array.from(reading.header), keys: 0, pieces };
  const newId = (): string => newMemberId(site.random, 'voter');
  const members = seats.map(({ listed }) => ({ ...listed, memberId: newId() }));
  return { snapshot, keys: new Set(site.origins.keys()), clusterId: newId(), members };
}

async function replaceCluster(
  site: Site,
  process: SimProcess,
  seats: readonly Machine[],
  { saved, keepsOldMember }: { readonly saved: Saved; readonly keepsOldMember: boolean },
): Promise<void> {
  const client = watchCluster(site, process, seats);
  await site.sleep(WORK_MS);
  const forgotten = keepsOldMember ? site.random.pick(seats) : undefined;
  const restored = seats.filter((seat) => seat !== forgotten);
  site.count(keepsOldMember ? 'restoreBesideOldMember' : 'restore');
  for (const seat of restored) seat.stop();
  await site.sleep(site.random.below(WORK_MS) + 1);
  const provisional = await writeMembers(site, process, restored, saved);
  const seen = Math.max(client.revision, ...site.revisions.values());
  for (const seat of restored) {
    seat.mounted.seenBeforeRestore = seen;
    seat.start();
  }
  await disturbRaise(site, restored, provisional);
  await untilWritten(site, site.random.pick(restored).mounted);
  if (!(await site.until(WITHIN_MS, () => client.hasEnded))) {
    site.complaints.add('a watch on the old cluster ends', { keepsOldMember });
  }
}

/** Follows the cluster's revision, until the watch fails. */
function watchCluster(
  { network, random }: Site,
  process: SimProcess,
  seats: readonly Machine[],
): { readonly revision: number; readonly hasEnded: boolean } {
  const client = createKvClient({
    network: network.of(process),
    clock: process.clock,
    random: random.fork('watcher'),
    endpoints: seats.map(({ name }) => `${name}:1`),
  });
  const seen = { revision: 0, hasEnded: false };
  const follow = async (): Promise<void> => {
    for await (const { revision } of client.watch({ start: utf8('<'), end: undefined })) {
      seen.revision = revision;
    }
  };
  follow().catch(() => {
    seen.hasEnded = true;
    client.close();
  });
  return seen;
}

/** Gives each of `restored` a new volume, and returns their provisional revision. */
async function writeMembers(
  site: Site,
  process: SimProcess,
  restored: readonly Machine[],
  { snapshot, keys, clusterId, members }: Saved,
): Promise<number> {
  const { clock } = process;
  const plan = await planRestore(snapshot, { bumpRevision: 1 });
  const cluster = { memberCount: members.length, identify: () => ({ clusterId, members }) };
  const founding = new Set<Volume>();
  for (const seat of restored) {
    seat.mount();
    const volume = seat.mounted;
    const own = members.find(({ name }) => name === seat.listed.name) as MemberAddress;
    volume.lockedBy = site.simulator.process('restore');
    const { position } = await restoreState(volume, plan, cluster);
    const disk = volume.disk.of(volume.lockedBy);
    await markProvisional(disk, plan.revision);
    const edges = { disk, clock, random: site.random.fork(volume.name), logger: nullLogger };
    await createLog({ ...edges, directory: 'wal', clusterId, memberId: own.memberId }, position);
    volume.lockedBy.kill();
    volume.identity = { ...own, clusterId, peers: members };
    volume.engines = volume.engines.killed();
    volume.hasData = true;
    volume.inherited = keys;
    volume.founding = founding.add(volume);
  }
  return plan.revision;
}
