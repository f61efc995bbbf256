/** `keelson verify`: checks stopped members for corruption and prints a line for each. */
import { basename, dirname } from 'node:path';
import { CommandError } from '../../../base/failure';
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
      print(`${name}: ${await readStoppedMember(root, 'verify', verdictOf, warningLogger(root))}`);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      printLines(`${name}: ${error.message}`);
      process.exitCode = 1;
    }
  }
}

async function verdictOf(member: OfflineMember): Promise<string> {
  const verified = await withProgress((show) => verifyMember(member, show));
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
