/** Flags and help of `keelson findings`. */
import type { Command } from 'commander';
import { controlOptions } from '../../flags/control-flags';
import { findingOptions } from '../../flags/finding-flags';
import { outputOption } from '../../flags/flags';
import type { FindingsFlags } from './findings';

/** Adds `keelson findings`. */
export function registerFindings(program: Command): void {
  const command = program
    .command('findings')
    .description(
      'Show likely bugs of clients and workloads.\n\n' +
        'Hot loops, clients that revert each other, storms of conflicts or relists, finalizers ' +
        'that are not removed, and requests that RBAC denied. Also the mistakes of the ' +
        "store's clients. " +
        'With --workloads, also what is ' +
        'not Ready and why, and mistakes in Services, probes, volumes and budgets. ' +
        'Needs an in-memory server or ' +
        '--enable-faults, and cluster-admin.',
    )
    .option('--across-resets', 'include the findings from before the last reset')
    .addOption(outputOption())
    .action(async (flags: FindingsFlags) => {
      await (require('./findings') as typeof import('./findings')).runFindings(flags);
    });
  for (const option of [...findingOptions(), ...controlOptions()]) command.addOption(option);
}
