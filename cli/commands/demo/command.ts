/** Flags and help of `keelson demo`. */
import type { Command } from 'commander';
import type { DemoFlags } from '../../../cluster-test/fault-injection/demo/demo';
import { replicaCount } from '../../flags/parsers';

/** Adds `keelson demo`. */
export function registerDemo(program: Command): void {
  program
    .command('demo')
    .description(
      'Run an interactive failover demo.\n\n' +
        'Kill, pause and partition the members of a temporary cluster from the keyboard. Its ' +
        'data is deleted on exit.',
    )
    .option('--replicas <n>', 'number of replicas: 1, 3, 5 or 7', replicaCount, 3)
    .action(async (flags: DemoFlags) => {
      const { runDemo } =
        require('../../../cluster-test/fault-injection/demo/demo') as typeof import('../../../cluster-test/fault-injection/demo/demo');
      await runDemo(flags);
    });
}
