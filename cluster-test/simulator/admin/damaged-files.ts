/**
 * One file of one member gets a flipped bit, is cut, or goes back to an older copy, while links are
 * slow. Only that member may stop, and its replacement must then work.
 */
import { untilWritten } from './data-checks';
import type { MachineView, Site } from './site';

/** A machine that the administrator can switch off and on. */
type Machine = MachineView & Record<'start' | 'stop' | 'crash', () => void>;

const RECORDS = ['member.json', 'member-hints.json'];
const EPISODE_MS = 8_000;

/** Needs a whole cluster without faults. */
export async function damageFile(site: Site, seats: readonly Machine[]): Promise<void> {
  const { random, network } = site;
  const victim = random.pick(seats);
  const volume = victim.mounted;
  const older = volume.disk.snapshot();
  victim.crash();
  await untilWritten(site, volume);
  victim.stop();
  await site.sleep(0);

  const files = volume.disk.snapshot();
  const path = random.pick(site.chance(0.6) ? RECORDS : [...files.keys()].sort());
  const bytes = files.get(path)?.slice() ?? new Uint8Array();
  const at = random.below(Math.max(1, bytes.length));
  const kind = random.pick(['flippedBit', 'cutFile', 'olderFile']);
  if (kind === 'flippedBit') bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8));
  const damaged = { flippedBit: bytes, cutFile: bytes.subarray(0, at), olderFile: older.get(path) };
  files.set(path, damaged[kind as keyof typeof damaged] ?? bytes);
  site.count(kind, `${victim.name} ${path} ${at}`);
  volume.disk.restore(files);
  volume.damagedFile = path;

  for (const from of seats) {
    for (const to of seats) if (from !== to && site.chance(0.3)) network.slow(from.name, to.name);
  }
  victim.start();
  await site.sleep(EPISODE_MS);
}

/** Whether a member with that damage may exit so. Damaged hints are ignored. */
export function explainsExit(path: string | undefined, error: unknown): boolean {
  if (path === 'member.json') return String(error).includes('member.json is corrupt');
  return path?.startsWith('wal/') === true && /WAL|old copy/.test(String(error));
}
