/** Opens a member's directory for the offline operations of `backup/state`. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { CommandError, describeFailure } from '../../base/failure';
import { copyToScratch } from '../../base/files/durable';
import { RealClock, RealDisk, systemRandom, type HeldDirectory } from '../../base/node';
import { lockForReading } from '../../base/node/disk/directory-lock';
import { nullLogger } from '../../base/ports/logger';
import { inspectLog } from '../../raft';
import type { OfflineMember } from '../state/offline-member';
import { LevelEngineSet } from '../../store/engine/level/level-engine-set';
import {
  lockMemberDirectory,
  requireMemberFile,
  type MemberFile,
} from '../../setup/data-dir/member-file';
import { withOwnDirectory } from '../../setup/data-dir/own-directories';

type Storage = Omit<OfflineMember, 'clusterId' | 'memberId'>;

/** Locks an existing member's directory while `use` runs. `verb` names the operation in errors. */
export async function withStoppedMember<T>(
  root: string,
  verb: string,
  use: (member: OfflineMember, held: HeldDirectory) => Promise<T>,
  logger = nullLogger,
): Promise<T> {
  requireMemberFile(root);
  return withOwnDirectory(root, async (held) => {
    const identity = held.useSync(requireMemberFile);
    const disk = RealDisk.on(held);
    const lock = await lockMemberDirectory(disk, root, verb);
    try {
      const open = (storage: Storage): Promise<T> => use(memberOf(storage, identity), held);
      return await withStorage(disk, root, open, logger);
    } finally {
      await lock.release();
    }
  });
}

/**
 * Like {@link withStoppedMember}, but changes nothing in `root`. LevelDB writes whenever it opens,
 * so it gets a temporary directory with links to the tables, which it never changes.
 */
export async function readStoppedMember<T>(
  root: string,
  verb: string,
  use: (member: OfflineMember) => Promise<T>,
  logger = nullLogger,
): Promise<T> {
  const identity = requireMemberFile(root);
  const lock = await lockMemberDirectory({ lock: () => lockForReading(root) }, root, verb);
  const disk = new RealDisk(root);
  let scratch: string | undefined;
  try {
    scratch = makeScratch();
    const state = resolve(root, 'state');
    if (existsSync(state)) await copyToScratch(state, join(scratch, 'state'), /\.ldb$/);
    const read = (copy: OfflineMember): Promise<T> => use({ ...copy, location: root, disk });
    return await withMemberStorage(scratch, identity, read, logger);
  } finally {
    if (scratch !== undefined) rmSync(scratch, { recursive: true, force: true });
    await disk.close();
    await lock.release();
  }
}

/** A new temporary directory. In a read-only container, only `/dev/shm` may be writable. */
export function makeScratch(): string {
  let problem: string | undefined;
  for (const parent of [tmpdir(), '/dev/shm']) {
    try {
      return mkdtempSync(join(parent, 'keelson-state-'));
    } catch (error) {
      problem ??= describeFailure(error);
    }
  }
  throw new CommandError(`Set TMPDIR to a writable directory. ${problem}`);
}

/** Opens the storage in `root` while `use` runs, without locking it. */
export function withMemberStorage<T>(
  root: string,
  identity: MemberFile,
  use: (member: OfflineMember) => Promise<T>,
  logger = nullLogger,
): Promise<T> {
  return withStorage(new RealDisk(root), root, (each) => use(memberOf(each, identity)), logger);
}

/** Like {@link withMemberStorage}, for a new member whose IDs are not known yet. */
export function withNewStorage<T>(root: string, use: (storage: Storage) => Promise<T>): Promise<T> {
  return withStorage(new RealDisk(root), root, use);
}

function memberOf(storage: Storage, { clusterId, memberId }: MemberFile): OfflineMember {
  return { ...storage, clusterId, memberId };
}

async function withStorage<T>(
  disk: RealDisk,
  root: string,
  use: (storage: Storage) => Promise<T>,
  logger = nullLogger,
): Promise<T> {
  const engines = new LevelEngineSet({ disk, root, logger });
  const clock = new RealClock();
  const { random } = systemRandom();
  try {
    return await use({ location: root, disk, engines, clock, random });
  } finally {
    await engines.close();
    await disk.close();
  }
}

/** False if the log in `root` is still as a restore wrote it, with only the first index. */
export async function hasRun(root: string): Promise<boolean> {
  const disk = new RealDisk(root);
  const { log, damage } = await inspectLog(disk, 'wal').finally(() => disk.close());
  return damage !== undefined || log.lastIndex() !== 1;
}
