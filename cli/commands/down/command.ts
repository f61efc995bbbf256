/** Flags and help of `keelson down`. */
import type { Command } from 'commander';
import { dataDirOption } from '../../flags/flags';

/** Adds `keelson down`. */
export function registerDown(program: Command): void {
  program
    .command('down')
    .description('Stop a local cluster.\n\nWaits until its processes have exited. Data is kept.')
    .addOption(dataDirOption())
    .action(async ({ dataDir }: { readonly dataDir: string }) => {
      await (require('./down') as typeof import('./down')).runDown(dataDir);
    });
}
