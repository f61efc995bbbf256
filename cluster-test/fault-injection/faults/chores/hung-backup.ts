/**
 * The directory of a member's scheduled backups hangs. Only the backup may wait for it. A volume
 * can fail at any moment, so each call of a backup hangs in turn, until the member has served.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../../../base/assert';
import type { ControlFile } from '../../../../testing/faults/disk/control-file';
import { drawProcessTuning } from '../../harness/process-tuning';
import { waitUntil } from '../../harness/processes';
import { SideMember } from '../../harness/side-member';
import { fillTo } from '../../load/bulk';
import { pause } from '../../load/notebook';
import { underway, type Ongoing } from '../../../../testing/faults/table/fault';
import type { Scene } from '../fault';
import { probeDuring, type Probing } from './probe';

const STATE_BYTES_MAX = 4 * 1024 * 1024;
const INTERVAL_MS = 1_000;
const SAVED = /backup saved/;
/** From any point of the schedule, this includes a whole backup and the deletion of an old one. */
const BACKUPS = 2;
/** With tiny thresholds, a backup can make a call for every record. */
const CALLS_MAX = 150;

/** Starts a member with backups on a volume of their own, and makes that hang. */
export async function hangBackups(scene: Scene): Promise<Ongoing> {
  const { cluster, random } = scene;
  const member = await SideMember.prepare(cluster);
  const volume = join(member.folder, 'volume');
  mkdirSync(volume);
  assert(cluster.disks !== undefined, 'a fault that uses disks has them');
  const { control, environment } = cluster.disks.another(volume);
  const delayMs = random.below(INTERVAL_MS);
  const flags = [
    `--backup-dir=${join(volume, 'backups')}`,
    `--backup-interval=${INTERVAL_MS / 1_000}s`,
    '--backup-keep=1',
  ];
  const done = member.use(async (kv) => {
    await member.startSound({ tuning: drawProcessTuning(random), flags, env: environment });
    await fillTo(kv, random.below(STATE_BYTES_MAX), random);
    await waitUntil('a first backup is saved', () => member.logged(SAVED) > 0);
    await pause(delayMs);
    control.hang(true);
    await probeDuring(scene, { kv, chore: (probing) => releaseInTurn(member, control, probing) });
    scene.count('hung calls of backups', control.hungCalls);
    const saved = member.logged(SAVED);
    control.hang(false);
    await waitUntil('backups resume', () => member.logged(SAVED) > saved);
  });
  return underway(done, `the backup directory of ${member.name} hangs`, []);
}

async function releaseInTurn(
  member: SideMember,
  control: ControlFile,
  { served, signal }: Probing,
): Promise<void> {
  const goal = member.logged(SAVED) + BACKUPS;
  for (let released = 0; released < CALLS_MAX && member.logged(SAVED) < goal; released++) {
    await waitUntil('a backup hangs', () => control.hungCalls > released || signal.aborted);
    await served();
    control.release(released + 1);
  }
}
