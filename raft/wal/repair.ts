/**
 * Repairs the log of a stopped member on request: fills its holes from the logs of other members,
 * or gives up the entries from the first hole on. The old segments are kept beside the log.
 */
import { randomHexId } from '../../base/encoding/hex-id';
import type { Disk } from '../../base/ports/disk';
import { raftError, type RaftError } from '../errors';
import {
  assessRemains,
  describeLoss,
  forgottenMembers,
  hardStateOf,
  readAllRuns,
  type AllRuns,
  type Assessment,
  type AssessOptions,
} from './assess';
import { LOST_END } from './lost-end';
import { copyPath, keepCopy, rewriteLog } from './rewrite';
import { contradicts, endOf, type Run } from './runs';
import { segmentNames } from './segment';
import type { WalOptions } from './wal';

/** Where the log is, and what the state machine has. */
export interface RepairOptions
  extends
    AssessOptions,
    Pick<WalOptions, 'clusterId' | 'memberId' | 'clock' | 'random' | 'logger' | 'segmentBytes'> {
  /** The directories of other members, with their logs under the same name. They are only read. */
  readonly from?: readonly { readonly disk: Disk; readonly location: string }[] | undefined;
  /** False rejects a repair that would lose entries, and `ifAlone` does so with peers. */
  readonly isLossAccepted?: boolean | 'ifAlone';
  /** @internal With peers: the last resort, if it is not `--accept-loss`. */
  readonly lossRemedy?: string;
  /** The IDs of members that are gone for good, and whose addition may be lost. */
  readonly forget?: readonly string[];
}

/** What {@link repairLog} kept and lost. */
export interface RepairResult {
  /** Where the old files are now. */
  readonly keptAt: string;
  /** The last index of the repaired log. */
  readonly lastIndex: number;
  /** A lower bound on the entries that are now in neither the log nor the state. */
  readonly lostEntries: number;
  /** Whether it is certain that nothing is lost. */
  readonly isComplete: boolean;
  /** Whether the cluster has other members. */
  readonly hasPeers: boolean;
}

/** Replaces the log by the longest one that continues the applied state, which must be durable. */
export async function repairLog(options: RepairOptions): Promise<RepairResult> {
  const { disk, directory, applied } = options;
  const remains = (await readAllRuns(disk, directory)) ?? (await unreadableLog(options));
  const foreign = await foreignRuns(options, remains.runs);
  const found = assessRemains(remains, applied, foreign);
  if (!found.isComplete) checkLoss({ ...found, runs: [...found.runs, ...foreign] }, options);
  const keptAt = copyPath(directory, await keepCopy(options));
  await rewriteLog(options, { ...found, hardState: hardStateOf(found, applied) });
  await disk.remove(`${directory}/${LOST_END}`);
  await disk.syncDirectory(directory);
  const lastIndex = endOf(found.run).index;
  const { isComplete, hasPeers } = found;
  const lostEntries = Math.max(0, found.end.index - lastIndex);
  return { keptAt, lastIndex, lostEntries, isComplete, hasPeers };
}

function checkLoss(found: Assessment, options: RepairOptions): void {
  const { hasPeers, isEndIntact, lostEnd } = found;
  const { isLossAccepted = true } = options;
  if (hasPeers && !isEndIntact) {
    throw rejected(
      'The end of the WAL is unreadable: this member may have voted, and its peers still have ' +
        'the data. Replace it: keelson member remove, then keelson member add with a new name, ' +
        'or removeMember and addMember in a program',
    );
  }
  if (hasPeers && lostEnd === undefined) {
    throw rejected('Nothing was changed. Start the member: its peers resend what it has lost');
  }
  if (isLossAccepted === 'ifAlone' ? !hasPeers : isLossAccepted) {
    checkMembers(found, options);
    return;
  }
  const remedy = hasPeers
    ? 'Name every other member with --from, and repair them first. If none has those entries and ' +
      `no leader is elected, ${options.lossRemedy ?? 'pass --accept-loss'}`
    : 'To go on with what is readable, run keelson repair on this directory';
  throw rejected(`${describeLoss(found)}. Nothing was changed. ${remedy}`);
}

/** Members that this one forgets could go on with the lost entries, as a second cluster. */
function checkMembers(found: Assessment, { applied, forget = [] }: RepairOptions): void {
  const ids = forgottenMembers(found, applied);
  if (ids.every((id) => forget.includes(id))) return;
  throw rejected(
    `Nothing was changed: the entries to give up add the members ${ids.join(', ')}. Name their ` +
      'directories with --from. If that fills no hole, stop them, move their data aside, and ' +
      `pass --forget ${ids.join(' ')}`,
  );
}

/** Stands for segments without any readable header. Their log ID is lost, so it has a new one. */
async function unreadableLog(options: RepairOptions): Promise<AllRuns> {
  const { disk, directory, clusterId, memberId, random, applied } = options;
  if (segmentNames(await disk.list(directory)).length === 0) {
    throw rejected(`No WAL segments found in ${directory}`);
  }
  const header = {
    clusterId,
    memberId,
    logId: randomHexId(random),
    incarnation: 0,
    sequence: 0,
    salt: 0,
    nextIndex: 0,
    previousSequence: 0,
    prevEnd: 0,
    prevChain: 0,
    firstBatch: 0,
    bytes: 0,
  };
  const hardState = { term: applied.term, vote: undefined, commitIndex: applied.index };
  return { header, runs: [], hardState, isEndIntact: false, lostEnd: undefined };
}

/** The readable runs of other members. Throws for one of another cluster. */
export async function foreignRuns(
  { from = [], directory, clusterId }: Pick<RepairOptions, 'from' | 'directory' | 'clusterId'>,
  own: readonly Run[],
): Promise<Run[]> {
  const runs: Run[] = [];
  for (const { disk, location } of from) {
    const remains = await readAllRuns(disk, directory);
    if (remains === undefined) throw rejected(`No WAL found in ${location}/${directory}`);
    // A cluster that is founded again with the same members can have the same ID.
    const hasOtherHistory = remains.runs.some((run) => own.some((each) => contradicts(run, each)));
    if (remains.header.clusterId !== clusterId || hasOtherHistory) {
      throw raftError('RAFT_LOG_FOREIGN', `${location} belongs to another cluster`);
    }
    runs.push(...remains.runs);
  }
  return runs;
}

function rejected(message: string): RaftError {
  return raftError('RAFT_LOG_DAMAGED', message);
}
