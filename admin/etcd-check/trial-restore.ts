/** Converts a backup in a temporary directory, to learn what the real conversion will need. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freeBytesAt } from '../../base/node/disk/free-bytes';
import type { Clock } from '../../base/ports/clock';
import type { OnProgress } from '../../backup/file/progress';
import { QUOTA_BYTES } from '../../store/replica';
import { restoreMember } from '../../backup/restore/restore';
import { etcdPaths } from '../../setup/data-dir/etcd/identity';
import type { EtcdMemberOptions } from '../../runtime/etcd/member/start-member';
import type { Finding } from './finding';

const MIB = 1024 ** 2;
const SAMPLE_BYTES = 8 * MIB;
/** The trial may share a disk with etcd, which must not run out of space. */
const TRIAL_SPACE = { timesBackup: 2, extraBytes: 256 * MIB } as const;

/** What a trial needs besides the member's settings. */
export interface TrialParts {
  /** An empty directory, which the caller removes. */
  readonly scratch: string;
  readonly clock: Clock;
  readonly onProgress?: OnProgress | undefined;
}

/** Without `member`, whose settings were rejected, it checks only the backup. */
export async function* tryRestore(
  backup: string,
  member: EtcdMemberOptions | undefined,
  { scratch, clock, onProgress }: TrialParts,
): AsyncGenerator<Finding> {
  const wanted = TRIAL_SPACE.timesBackup * statSync(backup).size + TRIAL_SPACE.extraBytes;
  if (freeBytes(scratch) < wanted) {
    const text = `A trial conversion needs ${size(wanted)} in ${dirname(scratch)}. Set TMPDIR to another directory.`;
    yield { level: 'fail', text };
    return;
  }
  let peakBytes = 0;
  let sampled = '';
  const sample: OnProgress = (step, bytes) => {
    onProgress?.(step, bytes);
    const position = `${step} ${Math.floor(bytes / SAMPLE_BYTES)}`;
    if (position !== sampled) peakBytes = Math.max(peakBytes, usedBytes(scratch));
    sampled = position;
  };
  const startMs = clock.monotonicMs();
  const requestBytesMax = member?.tuning.limits?.requestBytesMax;
  const options = { dataDir: scratch, bumpRevision: 0, requestBytesMax };
  const { keys, leases, auth, warnings, root } = await restoreMember(backup, options, sample);
  const seconds = Math.ceil((clock.monotonicMs() - startMs) / 1_000);
  const content = `${keys} keys, ${leases} leases and ${auth.users.size} users`;
  yield { level: 'ok', text: `Converting ${content} took ${seconds} s in ${dirname(scratch)}` };
  for (const text of warnings) yield { level: 'warn', text };
  // The last sample may precede the member's log and the end of its state.
  const neededBytes = Math.max(peakBytes, usedBytes(scratch)) + 2 * SAMPLE_BYTES;
  if (member !== undefined) yield* checkSpace(member, neededBytes, usedBytes(join(root, 'state')));
}

function* checkSpace(
  { bootstrap, quotaBytes = QUOTA_BYTES }: EtcdMemberOptions,
  neededBytes: number,
  stateBytes: number,
): Generator<Finding> {
  const { dataDir } = etcdPaths(bootstrap);
  const free = freeBytes(dataDir);
  const room = free === Infinity ? 'reports no size' : `has ${size(free)} free`;
  const text = `The conversion needs ${size(neededBytes)} in ${dataDir}, which ${room}`;
  yield { level: free < neededBytes ? 'fail' : 'ok', text };
  if (stateBytes < quotaBytes) return;
  yield {
    level: 'fail',
    text: `The store would be full: it has ${size(stateBytes)}, and --quota-backend-bytes is ${quotaBytes}`,
  };
}

/** The free space on the file system that has `path`, or would have it. */
function freeBytes(path: string): number {
  return existsSync(path) ? freeBytesAt(path) : freeBytes(dirname(path));
}

/** The size of a file or a tree. LevelDB may delete files meanwhile, which count as 0. */
function usedBytes(path: string): number {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) return found?.size ?? 0;
  return readdirSync(path).reduce((sum, name) => sum + usedBytes(join(path, name)), 0);
}

function size(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MiB`;
}
