/**
 * `keelson wal`: inspects the WAL of a stopped member, and repairs it. Damaged entries that no
 * other member has are lost.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { RealDisk } from '../../../base/node';
import { inspectLog, type LogReport, type RepairResult, type SegmentReport } from '../../../raft';
import { repairMemberWal } from '../../../admin/repair-wal';
import { warningLogger } from '../../output/warning-logger';
import { print } from '../../output/print';

export interface WalRepairFlags {
  readonly acceptLoss?: boolean | 'ifAlone';
  readonly from?: readonly string[];
  readonly forget?: readonly string[];
}

/** Prints what a log holds; the exit code is 1 if it is damaged. */
export async function runWalInspect(directory: string): Promise<void> {
  const { root, name } = logDirectory(directory);
  const disk = new RealDisk(root);
  const report = await inspectLog(disk, name);
  if (report.segments.length === 0) {
    throw new CommandError(
      `No WAL found in ${join(root, name)}: specify a member directory, which contains wal/.`,
    );
  }
  describeLog(report).forEach(print);
  if (report.damage !== undefined) process.exitCode = 1;
}

/** Replaces a damaged log by what is left of it. */
export async function runWalRepair(directory: string, flags: WalRepairFlags): Promise<void> {
  const root = resolve(directory);
  const from = (flags.from ?? []).map((other) => resolve(other));
  const options = { from, acceptLoss: flags.acceptLoss ?? false, forget: flags.forget ?? [] };
  const result = await repairMemberWal(root, options, warningLogger(root));
  print(
    `Repaired the WAL: its last index is ${result.lastIndex}. The old files are in ` +
      `${join(root, result.keptAt)}.`,
  );
  print(describeOutcome(result));
}

function describeOutcome({ isComplete, hasPeers, lastIndex, lostEntries }: RepairResult): string {
  if (isComplete) return 'No entry is lost.';
  if (lostEntries === 0) {
    return `No lost entries detected, but the WAL may have had entries after ${lastIndex}.`;
  }
  const order =
    ' Repair the other waiting members too. Then start the one with the highest last index ' +
    'and just enough others for a quorum, and the rest once there is a leader.';
  return (
    `At least ${lostEntries} entries are lost: ${lastIndex + 1} to ${lastIndex + lostEntries}. ` +
    'New entries will get those indexes.' +
    ' If those entries added a member, stop it and move its data aside before you start this one.' +
    (hasPeers ? order : '')
  );
}

/** The log of a member's directory, or the directory itself. */
function logDirectory(directory: string): { readonly root: string; readonly name: string } {
  const path = resolve(directory);
  if (existsSync(join(path, 'wal'))) return { root: path, name: 'wal' };
  return { root: dirname(path), name: basename(path) };
}

function describeLog({ segments, damage, log, hardState, highest }: LogReport): string[] {
  const lines = segments.flatMap(describeSegment);
  lines.push(
    `readable: entries ${log.firstIndex()} to ${log.lastIndex()}; term ${hardState?.term ?? 0}, ` +
      `vote ${hardState?.vote ?? 'none'}, commit index ${hardState?.commitIndex ?? 0}`,
  );
  if (damage === undefined) {
    lines.push('no corruption found');
  } else {
    lines.push(
      `CORRUPT: ${damage.name}, byte ${damage.at}: ${damage.what}`,
      `highest entry found, including past the corruption: index ${highest.index}, term ` +
        `${highest.term}`,
      'to recover: start the member; if that would lose entries, it says which and how to go on',
    );
  }
  return lines;
}

function describeSegment({ name, bytes, header, batches, end, isTorn }: SegmentReport): string[] {
  if (header === undefined) return [`${name}  ${bytes} bytes, no readable header`];
  const lines = [
    `${name}  ${bytes} bytes, incarnation ${header.incarnation}, log ${header.logId}, after ` +
      `segment ${header.previousSequence} byte ${header.prevEnd}`,
  ];
  for (const { start, records, seal } of batches) {
    const { term, vote, commitIndex } = seal.hardState;
    lines.push(
      `  byte ${start}: batch ${seal.batch}, ${records.length} records, last index ` +
        `${seal.lastIndex} (term ${seal.lastTerm}), term ${term}, vote ${vote ?? 'none'}, commit ` +
        `${commitIndex}`,
    );
  }
  if (isTorn) lines.push(`  byte ${end}: torn write; the next start discards it`);
  return lines;
}
