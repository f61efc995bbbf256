/** `keelson verify`: checks stopped members for corruption and prints a line for each. */
import { basename } from 'node:path';
import { CommandError } from '../../../base/failure';
import { withStoppedMember } from '../../../runtime/admin/offline-member';
import { dataPaths, readClusterFile } from '../../../runtime/data-dir/data-directory';
import { verifyMember } from '../../../store/backup/verify';
import { print } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { warningLogger } from '../../output/warning-logger';

/** Checks one member's directory, or all members of a cluster. Exits with 1 if any check fails. */
export async function runVerify(directory: string): Promise<void> {
  const paths = dataPaths(directory);
  const cluster = readClusterFile(paths);
  const names =
    cluster?.bundleOf === undefined ? cluster?.members.map(({ name }) => name) : [cluster.bundleOf];
  const roots = names?.map((name) => paths.member(name)) ?? [paths.root];
  for (const root of roots) {
    const name = basename(root);
    try {
      const { revision, keys, lastIndex } = await withStoppedMember(
        root,
        'verify',
        (member) => withProgress((show) => verifyMember(member, show)),
        warningLogger(root),
      );
      print(`${name}: ok, revision ${revision}, ${keys} keys, last log index ${lastIndex}`);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      print(`${name}: ${error.message}`);
      process.exitCode = 1;
    }
  }
}
