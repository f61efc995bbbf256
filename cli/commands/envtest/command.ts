/** Flags and help of `keelson envtest`, and the hidden commands that its executables run. */
import { Option, type Command } from 'commander';
import { offeredBy } from '../../../base/arguments/settings';
import { API_SETTINGS } from '../../../setup/settings/settings';
import { commaList } from '../../flags/parsers';
import { flagsOf } from '../../flags/setting-flags';
import type { EnvtestFlags } from './envtest';

/** Without the last two, a scheduled pod or a PVC would block its namespace's deletion. */
const CLEANUP_CONTROLLERS = 'namespace-deletion,garbage-collection,pod-removal,storage-protection';

/** Adds `keelson envtest`. */
export function registerEnvtest(program: Command): void {
  const envtest = program
    .command('envtest')
    .description(
      'Write stand-ins for the binaries of envtest.\n\n' +
        'Writes executables named kube-apiserver and etcd, links kubectl if it is on PATH, and ' +
        'prints their folder:\n\n  KUBEBUILDER_ASSETS=$(keelson envtest) go test ./...',
    )
    .option('--dir <dir>', 'folder to write to (default: one in ~/.cache/keelson)')
    .action((flags: EnvtestFlags) => {
      (require('./envtest') as typeof import('./envtest')).runEnvtest(flags);
    });
  const apiServer = program
    .command('envtest-kube-apiserver [args...]', { hidden: true })
    .action(async (args: string[], flags: EnvtestFlags) => {
      await (require('./apiserver') as typeof import('./apiserver')).runApiServer(args, flags);
    });
  const etcd = program
    .command('envtest-etcd [args...]', { hidden: true })
    .action(async (args: string[], flags: EnvtestFlags) => {
      await (require('./etcd') as typeof import('./etcd')).runEtcd(args, flags);
    });
  for (const command of [envtest, apiServer, etcd]) {
    for (const option of standInOptions()) command.addOption(option);
  }
}

function standInOptions(): readonly Option[] {
  return [
    new Option('--controllers [names]', "run controllers, which envtest does not; '*' runs all")
      .preset(CLEANUP_CONTROLLERS)
      .argParser(commaList),
    ...flagsOf(offeredBy(API_SETTINGS, 'envtest')),
    new Option(
      '--persistent',
      "store data in etcd's --data-dir, for suites that restart a server or connect to etcd",
    ),
  ];
}
