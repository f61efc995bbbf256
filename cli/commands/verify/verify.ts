/** `keelson verify`: checks stopped members for corruption and prints a line for each. */
import { basename, dirname } from 'node:path';
import { KeelsonError } from '../../../base/error';
import { CommandError } from '../../../base/failure';
import { requireNotRejected } from '../../../raft/service/rejected-file';
import { rejectDismissed } from '../../../setup/data-dir/etcd/dismissal';
import { memberDirectories } from '../../../setup/data-dir/member-directories';
import { readStoppedMember } from '../../../backup/offline/open-member';
import { dataPaths, readClusterFile } from '../../../setup/data-dir/data-directory';
import { hasHadLog } from '../../../setup/data-dir/lost-data';
import type { OfflineMember } from '../../../backup/state/offline-member';
import { verifyMember } from '../../../backup/state/verify';
import { print, printLines } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { warningLogger } from '../../output/warning-logger';

/** Checks one member's directory, or all members of a cluster. Exits with 1 if any check fails. */
export async function runVerify(directory: string): Promise<void> {
  for (const root of memberDirectories(directory)) {
    const name = basename(root);
    try {
      print(`${name}: ${await verdictOn(root)}`);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      printLines(`${name}: ${error.message}`);
      process.exitCode = 1;
    }
  }
}

/** Describes an intact member. Otherwise it throws a `CommandError` with the remedy. */
export function verdictOn(root: string): Promise<string> {
  return readStoppedMember(root, 'verify', verdictOf, warningLogger(root));
}

/** A verdict of its peers prevents a start, even if all files are intact. */
async function checkNotRejected({ disk, location }: OfflineMember): Promise<void> {
  try {
    rejectDismissed(location);
    await requireNotRejected({ disk, directory: location });
  } catch (error) {
    throw error instanceof KeelsonError ? new CommandError(`REJECTED: ${error.message}`) : error;
  }
}

async function verdictOf(member: OfflineMember): Promise<string> {
  const verified = await withProgress((show) => verifyMember(member, show));
  await checkNotRejected(member);
  if (verified !== 'blank') {
    const { revision, keys, lastIndex, lastTerm } = verified;
    return `ok, revision ${revision}, ${keys} keys, last log index ${lastIndex}, term ${lastTerm}`;
  }
  const cluster = readClusterFile(dataPaths(dirname(member.location)));
  const listed = cluster?.members.find(({ memberId }) => memberId === member.memberId);
  const hasRun = listed?.hasStarted === true || hasHadLog(member.location);
  if (!hasRun) return 'no data, as after an interrupted first start';
  throw new CommandError(
    'CORRUPT STATE: the database is missing, and so is the WAL; replace the member, or ' +
      'restore a backup.',
  );
}
