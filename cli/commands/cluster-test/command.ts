/** `keelson demo` and `keelson cluster-test` on the command line. */
import { Option, type Command } from 'commander';
import type { DemoFlags } from '../../../cluster-test/demo/demo';
import type { ClusterTestFlags } from './cluster-test';
import { replicaCount, wholeNumber } from '../../flags/flags';

const test = (): typeof import('./cluster-test') =>
  require('./cluster-test') as typeof import('./cluster-test');

/** Adds `keelson demo`. */
export function addDemo(program: Command): void {
  program
    .command('demo')
    .description(
      'Watch a small cluster work, and kill, pause and cut off its members by keys.\n\n' +
        'It has a directory of its own, which goes with it.',
    )
    .option('--replicas <n>', 'how many replicas: 1, 3, 5 or 7', replicaCount, 3)
    .action(async (flags: DemoFlags) => {
      const { runDemo } =
        require('../../../cluster-test/demo/demo') as typeof import('../../../cluster-test/demo/demo');
      await runDemo(flags);
    });
}

/** Adds `keelson cluster-test`. */
export function addClusterTest(program: Command): void {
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
