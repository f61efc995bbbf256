/** Prints what to do with the bundles of a new cluster. */
import { dataPaths, type ClusterFile } from '../../setup/data-dir/data-directory';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { apiAddressOf } from '../../setup/machines/plan';
import { print, printTable } from './print';
import { quoteForShell } from '../../base/encoding/shell';

/** Follows the advice to repeat the flags of `serve`. */
export const NO_FLAGS_NOTE =
  'A new bundle has none, such as those for backups, encryption or logins.';

/** The command that runs a member's bundle. */
export function serveCommand(dataDir: string, name: string): string {
  return `keelson serve --data-dir ${quoteForShell(bundleDirectory(dataDir, name))}`;
}

/** Prints each machine's addresses and command, and where the kubeconfig is. */
export function printBundles(dataDir: string, { members }: ClusterFile, usesKubectl = true): void {
  const { root, kubeconfig } = dataPaths(dataDir);
  print('Copy each bundle to its machine and run it there, or install its keelson.service:');
  print('');
  printTable(
    ['name', 'replica', 'api', 'command'],
    members.map((member) => ({
      name: member.name,
      replica: member.address,
      api: apiAddressOf(member),
      command: serveCommand(dataDir, member.name),
    })),
  );
  print('');
  print(
    `The cluster serves while ${Math.floor(members.length / 2) + 1} of ${members.length} members run.`,
  );
  print(
    `Back up all of ${root} and keep it private: it has the CA keys.${usesKubectl ? ' For kubectl:' : ''}`,
  );
  if (usesKubectl) print(`export KUBECONFIG=${quoteForShell(kubeconfig)}`);
}
