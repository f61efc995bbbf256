/**
 * `keelson wal`: looks into the log of a member that does not run, and goes on without what is
 * damaged where nobody else has it.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { installNativeCrc32, RealDisk } from '../../../base/node';
import { inspectLog, type LogReport, type SegmentReport } from '../../../raft';
import { withStoppedMember } from '../../../runtime/admin/offline-member';
import { repairWal } from '../../../store/backup/repair-wal';

/** The flags of `keelson wal repair`. */
export interface WalRepairFlags {
  readonly acceptLoss?: boolean;
}

/** Prints what a log holds; the exit code is 1 if it is damaged. */
export async function runWalInspect(directory: string): Promise<void> {
  installNativeCrc32();
  const { root, name } = logDirectory(directory);
  const disk = new RealDisk(root);
  const report = await inspectLog(disk, name);
  if (report.segments.length === 0) {
    throw new CommandError(
      `Cannot find a log in ${join(root, name)}: name the directory of a member (it has wal/ in it).`,
    );
  }
  process.stdout.write(describeLog(report));
  if (report.damage !== undefined) process.exitCode = 1;
}

/** Replaces a damaged log by what is left of it. */
export async function runWalRepair(directory: string, flags: WalRepairFlags): Promise<void> {
  const root = resolve(directory);
  if (flags.acceptLoss !== true) {
    throw new CommandError(
      'Cannot repair without --accept-loss: entries that were acknowledged may be lost. ' +
        '`keelson wal inspect` shows what is damaged and changes nothing.',
    );
  }
  const result = await withStoppedMember(root, 'repair', repairWal);
  process.stdout.write(
    `The log goes on after index ${result.lastIndex}; the old files are in ` +
      `${join(root, result.keptAt)}.\n` +
      (result.lostEntries === 0
        ? 'No lost entry is known: the store holds all that can still be read.\n'
        : `At least ${result.lostEntries} entries are lost. Their revisions will be given again: ` +
          'restart all clients, the API servers among them, so that none keeps what it saw.\n'),
  );
}

/** The log of a member's directory, or the directory itself. */
function logDirectory(directory: string): { readonly root: string; readonly name: string } {
  const path = resolve(directory);
  if (existsSync(join(path, 'wal'))) return { root: path, name: 'wal' };
  return { root: dirname(path), name: basename(path) };
}

function describeLog({ segments, damage, log, hardState, highest }: LogReport): string {
  const lines = segments.flatMap(describeSegment);
  lines.push(
    `readable: entries ${log.firstIndex()} to ${log.lastIndex()}; term ${hardState?.term ?? 0}, ` +
      `vote ${hardState?.vote ?? 'none'}, commit index ${hardState?.commitIndex ?? 0}`,
  );
  if (damage === undefined) {
    lines.push('no damage');
  } else {
    lines.push(
      `DAMAGED: ${damage.name}, byte ${damage.at}: ${damage.what}`,
      `behind it up to entry ${highest.index}, term ${highest.term}, can be seen`,
      'remedy: keelson member remove and add; for the only member of a cluster ' +
        'keelson wal repair --accept-loss',
    );
  }
  return `${lines.join('\n')}\n`;
}

function describeSegment({ name, bytes, header, batches, end, isTorn }: SegmentReport): string[] {
  if (header === undefined) return [`${name}  ${bytes} bytes, no readable header`];
  const lines = [
    `${name}  ${bytes} bytes, start ${header.incarnation}, log ${header.logId}, ` +
      `after segment ${header.previousSequence} byte ${header.prevEnd}`,
  ];
  for (const { start, records, seal } of batches) {
    const { term, vote, commitIndex } = seal.hardState;
    lines.push(
      `  byte ${start}: batch ${seal.batch}, ${records.length} records, log to ` +
        `${seal.lastIndex} (term ${seal.lastTerm}), term ${term}, vote ${vote ?? 'none'}, ` +
        `commit ${commitIndex}`,
    );
  }
  if (isTorn) lines.push(`  byte ${end}: a write that was cut short; the next start drops it`);
  return lines;
}
