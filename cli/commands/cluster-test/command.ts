/** Flags and help of `keelson cluster-test`. */
import { Option, type Command } from 'commander';
import { replicaCount, wholeNumber } from '../../flags/parsers';
import type { ClusterTestFlags } from './cluster-test';

const test = (): typeof import('./cluster-test') =>
  require('./cluster-test') as typeof import('./cluster-test');

/** Adds `keelson cluster-test`. */
export function registerClusterTest(program: Command): void {
  program
    .command('cluster-test')
    .description(
      'Hurt a cluster of its own in many ways while clients work on it, and judge what they saw.\n\n' +
        'Real processes on this machine, on the disk of --directory. The report says when what ' +
        'was broken, how long no write succeeded, and which promise was not kept, if any.',
    )
    .option('--minutes <n>', 'how long', wholeNumber(1, 100_000), 10)
    .option('--seed <text>', 'the same faults and operations again (default: new ones)')
    .option('--scenario <names>', 'only these faults or groups of faults, with commas between')
    .option('--replicas <n>', 'how many replicas: 3, 5 or 7', replicaCount, 3)
    .option('--apiservers <n>', 'how many API servers', wholeNumber(1, 16), 2)
    .option(
      '--load <percent>',
      'clients rest longer (below 100) or shorter',
      wholeNumber(1, 1000),
      100,
    )
    .addOption(
      new Option('--profile <profile>', 'times of Raft, as of `keelson replica`')
        .choices(['up', 'default', 'fast'])
        .default('up'),
    )
    .option('--directory <dir>', 'where the report goes', 'keelson-cluster-test')
    .addHelpText('after', () => `\n${test().describeCatalogue()}`)
    .action(async (flags: ClusterTestFlags) => test().runClusterTestCommand(flags));
}
