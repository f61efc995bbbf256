/** Flags and help of `keelson load`. */
import type { Command } from 'commander';
import { print } from '../../output/print';

/** Adds `keelson load`. */
export function registerLoad(program: Command): void {
  program
    .command('load')
    .description('Load image archives into a running server.')
    .argument('<archives...>', 'each [NAME=]FILE, in the format of OCI or docker save')
    .requiredOption('--image-dir <dir>', "the server's --image-dir")
    .action(async (sources: string[], flags: { readonly imageDir: string }) => {
      const { loadArchive } =
        require('../../../testing/images/archive/image-dir') as typeof import('../../../testing/images/archive/image-dir');
      for (const source of sources) {
        for (const { name, id } of await loadArchive(source, flags)) print(`${name} ${id}`);
      }
    });
}
