/** `keelson repair`. */
import { join, resolve } from 'node:path';
import { isOfRaftNode } from '../../../admin/repair-wal';
import { repairMember } from '../../../backup/repair/repair-member';
import { onlyMember } from '../../../backup/save/salvage';
import { print } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { printLosses } from '../snapshot/salvage';
import { runWalRepair } from '../wal/wal';

export interface RepairFlags {
  readonly allowAuthOff?: boolean;
}

/** Repairs a member, and prints what is lost. */
export async function runRepair(directory: string, { allowAuthOff }: RepairFlags): Promise<void> {
  if (isOfRaftNode(directory)) return runWalRepair(directory, { acceptLoss: 'ifAlone' });
  const root = resolve(onlyMember(directory));
  const { report, keptAt } = await withProgress((onProgress) =>
    repairMember(root, { allowAuthOff, onProgress }),
  );
  if (report === undefined) print(`Finished the interrupted repair of ${root}.`);
  else {
    report.damage.forEach(print);
    print(`Repaired ${root}: revision ${report.revision}, ${report.keys} keys, no history`);
    printLosses(report);
  }
  if (keptAt !== undefined) print(`The old files are in ${join(root, keptAt)}.`);
  print('Start the member as before.');
}
