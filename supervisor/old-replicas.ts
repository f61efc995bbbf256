/**
 * Compares the logs of all replicas before `keelson up` starts any (R71). A majority of old copies
 * could elect a leader before it meets the current replica, which would make two histories.
 */
import { quoteForShell } from '../base/encoding/shell';
import { CommandError } from '../base/failure';
import { RealDisk } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import type { Index } from '../raft';
import { recoverLog } from '../raft/wal/recover';
import type * as Voters from './stopped-voters';
import type { ClusterFile, ClusterMember, DataPaths } from '../setup/data-dir/data-directory';
import { restoreFlags } from './restore-advice';

/** Where a replica's log ends. */
interface LogEnd {
  /** The replica's current term. */
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
}

/** Whether `log` lacks a term or a commit that a majority of the voters must have stored. */
function isBehind(log: LogEnd, witness: LogEnd): boolean {
  return log.term < witness.lastTerm || log.lastIndex < witness.commitIndex;
}

/** Throws if most voters lack what one replica proves them to have had. No replica may run. */
export async function rejectOldMajority(
  cluster: ClusterFile,
  paths: DataPaths,
  votersIn = readVoters,
): Promise<void> {
  const { clusterId, members } = cluster;
  // Of fewer, one alone is no majority.
  if (members.length < 3) return;
  const ends = await Promise.all(members.map((each) => readEnd(clusterId, each, paths)));
  const logs = members.flatMap((member, at) => (ends[at] ? { ...member, ...ends[at] } : []));
  logs.sort((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex);
  for (const witness of logs) {
    const behind = logs.filter((log) => isBehind(log, witness));
    if (2 * behind.length <= members.length) continue;
    // Learners may lag. Only the state names them, and opening it takes too long for every start.
    const directory = paths.member(witness.name);
    const known = await votersIn(directory).catch((): readonly string[] => []);
    // After an early crash, the state has no configuration yet.
    const voters = known.length > 0 ? known : members.map((each) => each.memberId);
    const old = behind.filter(({ memberId }) => voters.includes(memberId));
    if (2 * old.length <= voters.length) continue;
    throw new CommandError(
      `${old.map(({ name }) => name).join(', ')} are older copies than ${directory}, so they ` +
        'could elect a leader that lacks acknowledged writes. No replica was started. Put their ' +
        'latest directories back. If those are gone, run keelson snapshot restore ' +
        `${quoteForShell(directory)} ${restoreFlags(paths.root)}. To go back to the copies ` +
        `instead, and lose the later writes, move ${directory} aside.`,
    );
  }
}

function readVoters(directory: string): Promise<readonly string[]> {
  return (require('./stopped-voters') as typeof Voters).readVoters(directory);
}

/** Reads the last segment. A missing or damaged log proves nothing, and its replica reports it. */
async function readEnd(
  clusterId: string,
  { name, memberId }: ClusterMember,
  paths: DataPaths,
): Promise<LogEnd | undefined> {
  const disk = new RealDisk(paths.member(name));
  const found = await recoverLog({
    disk,
    directory: 'wal',
    clusterId,
    memberId,
    logger: nullLogger,
    releasedIndex: 0 as Index,
    durableAppliedIndex: Number.MAX_SAFE_INTEGER as Index,
    catchUpBytes: 0,
  })
    .catch(() => undefined)
    .finally(() => disk.close());
  // A log that was cut at a hole votes by its old end (R65).
  if (found === undefined || found.lostEnd !== undefined) return undefined;
  const { log, hardState } = found;
  const lastIndex = log.lastIndex();
  return { ...hardState, lastIndex, lastTerm: log.termAt(lastIndex) ?? 0 };
}
