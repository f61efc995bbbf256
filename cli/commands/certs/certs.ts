/** `keelson certs`. */
import { RealClock } from '../../../base/node';
import { listCertificates, renewCertificates } from '../../../admin/certificates';
import { askForSuccessor } from '../../../admin/successor';
import type { ClusterFile } from '../../../setup/data-dir/data-directory';
import { bundleDirectory } from '../../../setup/machines/admin-directory';
import { hostOf } from '../../../setup/machines/plan';
import { print, printJson, printTable } from '../../output/print';

export interface CertsFlags {
  readonly dataDir: string;
  readonly output?: 'json' | 'table';
}

/** Prints the expiry dates. */
export function runCertsList({ dataDir, output }: CertsFlags): void {
  const rows = listCertificates(dataDir, new RealClock().wallMs());
  if (output === 'json') printJson(rows);
  else printTable(['file', 'expires', 'daysLeft'], rows);
}

/** Renews, and prints what has to be copied where. */
export async function runCertsRenew({ dataDir }: CertsFlags): Promise<void> {
  await askForSuccessor(dataDir);
  const { cluster, renewed } = await renewCertificates(dataDir, new RealClock().wallMs());
  print(`Renewed ${renewed.length} certificates. Replace any copies of the kubeconfig.`);
  printCopies(dataDir, cluster);
}

/** Prints which directory goes to which machine; nothing for a local cluster. */
export function printCopies(dataDir: string, cluster: ClusterFile): void {
  if (cluster.machines === undefined) return;
  print("Copy each pki directory into its machine's data directory; no restart is needed:");
  for (const { name, address } of cluster.members) {
    print(`  ${bundleDirectory(dataDir, name)}/pki to ${hostOf(address)}`);
  }
}
