/**
 * Opens or creates a member's directory: the WAL in `wal/`, and one snapshot.
 *
 * A new directory gets its WAL first, then a snapshot at index 0 that fixes the founders. The
 * member votes only after both exist. So a snapshot without a WAL, or a used WAL without a
 * snapshot, means lost data and not an interrupted first start (R66).
 */
import { isVolumeEntry } from '../../base/files/member-entries';
import { simpleConfState, type Index, type Term } from '../core';
import { raftError, type RaftError } from '../errors';
import { openHints, RAFT_HINTS, type Hints } from '../identity/hints';
import { readRecord, type OpenRecord } from '../identity/record';
import type { PeerAddress } from '../service';
import { openWal, readLogExtent, type Wal } from '../wal';
import { openOrHealWal } from '../wal/heal';
import { foundingTable } from './member-table';
import type { EmbeddedOptions } from './options';
import {
  decodeSnapshotFile,
  encodeSnapshotFile,
  SNAPSHOT_FILE,
  type StoredSnapshot,
} from './snapshot-file';
import { encodeState } from './state-codec';

/** Relative to the member's directory. */
export const WAL_DIRECTORY = 'wal';
/** A first start that is undone may leave its hints, which were `peer-runs.json` in 0.10.0. */
const BEFORE_FIRST_SNAPSHOT = /^(lock|wal|snapshot\.tmp|(member-hints|peer-runs)\.json(\.tmp)?)$/;

/** What to do about a cluster that will never have a quorum again. */
export const LOST_MAJORITY_REMEDY =
  'If no majority of the members has its data, call salvageRaftState with a directory that has: ' +
  'see "A lost majority" in docs/store/raft.md';

/** What to do about a member whose files are damaged or missing. */
export const REMEDY: string =
  'Replace the member: call removeMember on another one, then add a member with a new id. ' +
  LOST_MAJORITY_REMEDY;

export interface OpenDirectory {
  readonly wal: Wal;
  readonly snapshot: StoredSnapshot;
  readonly hints: OpenRecord<Hints>;
}

/** The members that the options name. */
export function configuredMembers({ members, idOf }: EmbeddedOptions): readonly PeerAddress[] {
  return [...members].map(([name, address]) => ({ memberId: idOf(name), name, address }));
}

/** The caller closes the WAL. */
export async function openDirectory(options: EmbeddedOptions): Promise<OpenDirectory> {
  const bytes = await options.disk.readFile(SNAPSHOT_FILE);
  if (bytes === undefined) return createDirectory(options);
  const snapshot = decodeSnapshotFile(bytes);
  if (snapshot === undefined) {
    throw unusable(options, `its snapshot is corrupt or has a newer format. ${REMEDY}`);
  }
  if (snapshot.clusterId !== options.clusterId) {
    throw unusable(options, 'it belongs to another cluster');
  }
  if (snapshot.name !== options.name) {
    throw unusable(options, `it belongs to the member "${snapshot.name}"`);
  }
  const hints = await openHints(RAFT_HINTS, options);
  return { wal: await openLog(options, snapshot), snapshot, hints };
}

/** The error for a member that must exist, and has no data. */
export function noMemberError(options: Pick<EmbeddedOptions, 'directory'>): Error {
  const reason = 'it holds no member, and "bootstrap" is false. Pass true to found a cluster';
  return unusable(options, `${reason}. Otherwise the data is lost. ${REMEDY}`);
}

async function createDirectory(options: EmbeddedOptions): Promise<OpenDirectory> {
  const { disk } = options;
  const names = await disk.list('');
  if (await hasRun(options, names)) throw unusable(options, `its snapshot is missing. ${REMEDY}`);
  if (options.mustExist === true) throw noMemberError(options);
  const stranger = names.find((name) => !BEFORE_FIRST_SNAPSHOT.test(name) && !isVolumeEntry(name));
  if (stranger !== undefined) {
    throw unusable(options, `a new member needs an empty directory, but it has "${stranger}"`);
  }
  const hints = await openHints(RAFT_HINTS, options);
  const snapshot = firstSnapshot(options);
  const wal = await openLog(options, undefined);
  try {
    await disk.replaceFile(SNAPSHOT_FILE, encodeSnapshotFile(snapshot));
    return { wal, snapshot, hints };
  } catch (error) {
    await wal.close();
    throw error;
  }
}

/** Whether a directory without a snapshot belongs to a member that may have voted. */
async function hasRun(options: EmbeddedOptions, names: readonly string[]): Promise<boolean> {
  if ((await readRecord(RAFT_HINTS, options.disk)).founders !== undefined) return true;
  if (!names.every((name) => BEFORE_FIRST_SNAPSHOT.test(name))) return false;
  const memberId = options.idOf(options.name);
  const extent = await readLogExtent({ ...options, directory: WAL_DIRECTORY, memberId });
  return (extent?.term ?? 0) > 0;
}

function firstSnapshot(options: EmbeddedOptions): StoredSnapshot {
  const { clusterId, name, isJoining, idOf } = options;
  const table = foundingTable(isJoining ? [] : configuredMembers(options));
  const confState = simpleConfState(table.founders.map(idOf));
  const meta = { index: 0 as Index, term: 0 as Term, confState };
  const state = encodeState(options.machine.snapshot());
  return { clusterId, name, meta, isInstalled: false, table, state };
}

function openLog(options: EmbeddedOptions, snapshot: StoredSnapshot | undefined): Promise<Wal> {
  const { disk, clusterId, name, idOf, clock, random, logger, walSegmentBytes } = options;
  const log = {
    disk,
    directory: WAL_DIRECTORY,
    clusterId,
    memberId: idOf(name),
    clock,
    random: random.fork('wal'),
    logger,
    ...(walSegmentBytes !== undefined && { segmentBytes: walSegmentBytes }),
    isRetaining: true,
    isCreationAllowed: snapshot === undefined,
    ...(snapshot !== undefined && { durableAppliedIndex: snapshot.meta.index }),
    ...(snapshot?.isInstalled === true && { installedSnapshot: snapshot.meta }),
  };
  if (snapshot === undefined) return openWal(log);
  return openOrHealWal(log, { location: options.directory, applied: snapshot.meta });
}

/** The error for a directory with which the member must not run. */
export function unusable(
  { directory }: Pick<EmbeddedOptions, 'directory'>,
  reason: string,
): RaftError {
  return raftError('RAFT_DIRECTORY_UNUSABLE', `Cannot use the directory ${directory}: ${reason}`);
}
