/** Flags and help of `keelson demo`. */
import type { Command } from 'commander';
import type { DemoFlags } from '../../../cluster-test/demo/demo';
import { replicaCount } from '../../flags/parsers';

/** Adds `keelson demo`. */
export function registerDemo(program: Command): void {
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
