/** `keelson feature-gates`. */
import type { Command } from 'commander';
import {
  DEFAULT_KUBERNETES_VERSION,
  parseKubernetesVersion,
  settableGates,
} from '../../../apiserver/features';
import { CommandError } from '../../../base/failure';
import { print } from '../../output/print';

/** Adds the command. */
export function registerFeatureGates(program: Command): void {
  program
    .command('feature-gates')
    .description('List the feature gates that can be set.')
    .option('--kubernetes-version <version>', 'whose gates to list', DEFAULT_KUBERNETES_VERSION)
    .action(({ kubernetesVersion }: { readonly kubernetesVersion: string }) => {
      try {
        const gates = settableGates(parseKubernetesVersion(kubernetesVersion));
        for (const pair of Object.entries(gates)) print(pair.join('='));
      } catch (error) {
        throw error instanceof RangeError ? new CommandError(error.message) : error;
      }
    });
}
