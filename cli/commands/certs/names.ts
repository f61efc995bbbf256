/** `keelson certs add-name` and `remove-name`. */
import { quoteForShell } from '../../../base/encoding/shell';
import { RealClock } from '../../../base/node';
import { changeNames } from '../../../admin/names';
import { askForSuccessor } from '../../../admin/successor';
import type { MachineSettings } from '../../../setup/data-dir/data-directory';
import { namesOf, withName, withoutName } from '../../../setup/machines/names';
import { print } from '../../output/print';
import { printCopies } from './certs';

export interface NameFlags {
  readonly dataDir: string;
  readonly certificatesOnly?: boolean;
}

/** Adds a name, and prints what has to be copied where. */
export function runAddName(name: string, { dataDir, certificatesOnly }: NameFlags): Promise<void> {
  return run(dataDir, (machines) => withName(machines, name, { isDefault: !certificatesOnly }));
}

/** Removes a name, and prints what has to be copied where. */
export function runRemoveName(name: string, { dataDir }: NameFlags): Promise<void> {
  return run(dataDir, (machines) => withoutName(machines, name));
}

async function run(dataDir: string, change: Parameters<typeof changeNames>[1]): Promise<void> {
  await askForSuccessor(dataDir);
  const cluster = await changeNames(dataDir, change, new RealClock().wallMs());
  const machines = cluster.machines as MachineSettings;
  const { loadBalancer } = machines;
  print(`Names besides each machine's own: ${namesOf(machines).join(', ') || 'none'}.`);
  const use = loadBalancer ? `use https://${loadBalancer}` : 'have a context for each machine';
  print(`The administrator's kubeconfig and new ones ${use}.`);
  printCopies(dataDir, cluster);
  print(`Then run: keelson certs check --data-dir ${quoteForShell(dataDir)}`);
}
