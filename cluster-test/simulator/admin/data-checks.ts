/** Writes a new key each time, and checks that a volume keeps its keys and gets no foreign one. */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { SimNetwork } from '../../../base/test-support/simulator';
import { isStoreError } from '../../../store/errors';
import type { Revision } from '../../../store/kv';
import { Replica } from '../../../store/replica';
import { observe } from './checks';
import type { ProcessView, Site } from './site';
import type { Volume } from './volume';

const WRITE_EVERY_MS = 500;
const WRITE_WITHIN_MS = 20_000;
const READ_EVERY_MS = 2_000;
const ALL = { start: utf8('<'), end: utf8('=') };

/** Writes through random members. A later founding gets more, until it has passed the earlier. */
export async function writeForever(site: Site): Promise<never> {
  for (;;) {
    await site.sleep(WRITE_EVERY_MS);
    const serving = runningOf(site).filter(({ replica }) => replica?.knowsLeader === true);
    if (serving.length === 0) continue;
    const running = site.random.pick(serving);
    const own = acknowledgedIn(running.volume).length;
    const isBehind = site.volumes.some((each) => acknowledgedIn(each).length > own);
    for (let i = 0; i < (isBehind ? 8 : 1); i++) site.spawn(write(site, running));
  }
}

/** Writes a new key through one member. */
export async function write(site: Site, { replica, volume }: ProcessView): Promise<void> {
  const key = `<key ${site.origins.size}>`;
  site.origins.set(key, volume);
  const result = await replica?.kv
    .optimisticPut(utf8(key), utf8(''), 0 as Revision)
    .catch(ignoreStoreError);
  if (result?.succeeded !== true) return;
  volume.acknowledged.push(key);
  site.revisions.set(key, result.revision);
  checkRevisionIsNew(site, volume, result.revision);
}

/** Waits for a write to the volume's founding that began after the call. */
export async function untilWritten(site: Site, { founding }: Volume): Promise<void> {
  const earlier = new Set(site.origins.keys());
  const isWritten = (): boolean =>
    [...founding].some(({ acknowledged }) => acknowledged.some((key) => !earlier.has(key)));
  if (await site.until(WRITE_WITHIN_MS, isWritten)) return;
  site.complaints.add('a repaired cluster is whole', { takesWrites: false });
}

/** Asks one member for the cluster's revision. */
export async function readRevision(site: Site, { replica, volume }: ProcessView): Promise<void> {
  const revision = await replica?.kv.currentRevision().catch(ignoreStoreError);
  if (revision !== undefined) checkRevisionIsNew(site, volume, revision);
}

function checkRevisionIsNew({ complaints }: Site, volume: Volume, revision: number): void {
  const seen = Math.max(...[...volume.founding].map((each) => each.seenBeforeRestore ?? 0));
  if (revision > seen) return;
  complaints.add('a restore repeats no revision', { volume: volume.name, revision, seen });
}

/** Reads each running member's own state. */
export async function readForever(site: Site): Promise<never> {
  for (let ms = 0; ; ms += WRITE_EVERY_MS) {
    await site.sleep(WRITE_EVERY_MS);
    for (const running of runningOf(site)) {
      await observe(running);
      const { replica, volume } = running;
      if (replica && ms % READ_EVERY_MS === 0) site.spawn(checkKeys(site, volume, replica));
    }
  }
}

/** Opens each volume with keys, and reads it. No machine may be running. */
export async function auditVolumes(site: Site): Promise<void> {
  for (const volume of site.volumes) {
    if (volume.keys.size + volume.acknowledged.length === 0) continue;
    // Alone, it would lack the peers that a damaged WAL needs.
    if (volume.damagedFile !== undefined) continue;
    if ((await openAlone(site, volume, (replica) => checkKeys(site, volume, replica))) === false) {
      site.complaints.add('a volume keeps its data', { volume: volume.name, isReadable: false });
    }
  }
}

/** The keys of a volume that no process runs on. */
export function keysIn(site: Site, volume: Volume): Promise<Set<string> | undefined> {
  return openAlone(site, volume, (replica) => keysOf(site, replica, true));
}

/** Runs a member on a network of its own. Undefined if the volume has none. */
async function openAlone<Result>(
  { simulator }: Site,
  volume: Volume,
  read: (replica: Replica) => Promise<Result>,
): Promise<Result | undefined> {
  const { identity: config, engines } = volume;
  if (config === undefined) return undefined;
  const process = (volume.lockedBy = simulator.process('audit'));
  const replica = await Replica.open({
    config,
    engines,
    clock: process.clock,
    random: simulator.random.fork(`audit ${volume.name}`),
    disk: volume.disk.of(process),
    network: new SimNetwork(simulator).of(process),
  });
  const result = await read(replica);
  process.kill();
  volume.engines = engines.killed();
  return result;
}

/** The acknowledged writes of the member's founding that a linearizable read lacks. */
export async function lostWrites(running: ProcessView): Promise<string[] | undefined> {
  const { machine, replica, volume } = running;
  const due = acknowledgedIn(volume);
  const keys = replica && (await keysOf(machine.site, replica, false));
  return keys && due.filter((key) => !keys.has(key));
}

/** False if the member serves no reads. */
async function checkKeys(site: Site, volume: Volume, replica: Replica): Promise<boolean> {
  const due = [...volume.keys, ...volume.acknowledged];
  const keys = await keysOf(site, replica, true);
  if (keys === undefined) return false;
  // After a power cut, the end of the log is applied only once a leader has confirmed it.
  const lost = due.filter((key) => !keys.has(key) && !isInFiles(volume, key));
  if (lost.length > 0)
    site.complaints.add('a volume keeps its data', { volume: volume.name, lost });
  const isOwn = (key: string): boolean =>
    site.origins.get(key)?.founding === volume.founding ||
    [...volume.founding].some(({ inherited }) => inherited?.has(key));
  const foreign = [...keys].filter((key) => !isOwn(key));
  if (foreign.length > 0) {
    site.complaints.add('no member changes a foreign cluster', { volume: volume.name, foreign });
  }
  for (const key of keys) volume.keys.add(key);
  return true;
}

/** Also checks their revisions, which differ between members that disagree on a raise. */
async function keysOf(
  { revisions, complaints }: Site,
  replica: Replica,
  serializable: boolean,
): Promise<Set<string> | undefined> {
  const listed = await replica.kv
    .list(ALL, { serializable, keysOnly: true })
    .catch((error: unknown) => {
      // A member that cannot catch up after its start rejects reads, but must still have its keys.
      if (!serializable || !isStoreError(error) || error.code !== 'RAFT_NO_LEADER') throw error;
      return replica.ranges.list(ALL, { keysOnly: true });
    })
    .catch(ignoreStoreError);
  for (const { key, modRevision } of listed?.keyValues ?? []) {
    const told = revisions.get(fromUtf8(key)) ?? modRevision;
    if (told !== modRevision) complaints.add('a write keeps its revision', { told, modRevision });
  }
  return listed && new Set(listed.keyValues.map(({ key }) => fromUtf8(key)));
}

function isInFiles({ disk }: Volume, key: string): boolean {
  return disk.paths().some((path) => {
    const { buffer, byteOffset, length } = disk.inode(path).current;
    return Buffer.from(buffer, byteOffset, length).includes(key);
  });
}

function acknowledgedIn({ founding }: Volume): string[] {
  return [...founding].flatMap(({ acknowledged }) => acknowledged);
}

function runningOf({ machines }: Site): ProcessView[] {
  return machines.flatMap(({ running }) => running ?? []);
}

function ignoreStoreError(error: unknown): undefined {
  if (!isStoreError(error)) throw error;
  return undefined;
}
