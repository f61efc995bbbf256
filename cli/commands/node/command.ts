/** `keelson node …`: its commands, flags and help. */
import type { Command } from 'commander';
import { addControlCommand } from '../../flags/control-flags';
import type { ControlFlags } from '../control-output';

const COMMANDS = [
  [
    'fail',
    "Stop a Node's kubelet.\n\nThe Node becomes NotReady, and its Pods are evicted in time.",
  ],
  ['recover', "Start a failed Node's kubelet again."],
] as const;

/** Adds the commands. */
export function registerNode(program: Command): void {
  const group = program
    .command('node')
    .description(
      'Make a simulated Node fail or recover.\n\n' +
        'Needs a server started with --workloads and with --memory or --enable-faults, and ' +
        'cluster-admin.',
    );
  for (const [verb, description] of COMMANDS) {
    addControlCommand(group, verb, description)
      .argument('<name>', 'such as keelson-node-1')
      .action(async (name: string, flags: ControlFlags) =>
        (require('./node') as typeof import('./node')).runNode(verb, name, flags),
      );
  }
}
