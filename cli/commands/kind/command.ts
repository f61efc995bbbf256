/** Flags and help of `keelson kind`, and the hidden commands behind its executable. */
import { Option, type Command } from 'commander';
import {
  IMAGE_SETTINGS,
  VERSION_SETTINGS,
  WORKLOAD_SETTINGS,
} from '../../../setup/settings/settings';
import { findingOptions } from '../../flags/finding-flags';
import { commaList } from '../../flags/parsers';
import { flagsOf } from '../../flags/setting-flags';
import type { KindFlags } from './kind';

/** Adds `keelson kind`. */
export function registerKind(program: Command): void {
  const kind = program
    .command('kind')
    .description(
      'Write a stand-in for kind.\n\n' +
        'Writes an executable named kind, whose clusters need neither Docker nor root, and ' +
        'prints its folder. The options apply to each cluster that it creates:\n\n' +
        '  PATH=$(keelson kind):$PATH make test-e2e',
    )
    .option('--dir <dir>', 'folder to write to (default: one in ~/.cache/keelson)')
    .addOption(
      new Option(
        '--preload <images>',
        'images that kind would pull, to load from docker, podman or buildah',
      )
        .env('KEELSON_KIND_PRELOAD')
        .argParser(commaList),
    )
    .option('--go', 'also write a go that yields the stand-in when it is to install or run kind')
    .option('--no-cert-manager', 'do not stand in for cert-manager')
    .action((flags: KindFlags) => (require('./kind') as typeof import('./kind')).runKind(flags));
  const { nodeCpu, nodeMemory, nodePods, skipSimulatedWebhooks } = WORKLOAD_SETTINGS;
  const workloads = { nodeCpu, nodeMemory, nodePods, skipSimulatedWebhooks };
  for (const option of findingOptions()) kind.addOption(option);
  for (const option of flagsOf({ ...IMAGE_SETTINGS, ...VERSION_SETTINGS, ...workloads })) {
    if (option.long !== '--image-dir') kind.addOption(option);
  }
  program
    .command('kind-kind <settings> [args...]', { hidden: true })
    .action(async (settings: string, args: string[]) => {
      await (require('./stand-in') as typeof import('./stand-in')).runStandIn(settings, args);
    });
  program.command('kind-server <name>', { hidden: true }).action(async (name: string) => {
    await (require('./server') as typeof import('./server')).runServer(name);
  });
}
