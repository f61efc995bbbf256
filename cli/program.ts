/**
 * The command line. Each `commands/NAME/command.ts` declares flags and help, and loads its
 * implementation only when it runs: `keelson --help` loads neither LevelDB nor an X.509 library.
 */
import type { Command } from 'commander';
import { RealClock } from '../base/node';
import { packageVersion } from '../base/node/package-info';
import type { StoreOptions } from '../setup/settings/options';
import { escapeLines } from '../base/encoding/escape-controls';
import { registerApiServer } from './commands/apiserver/command';
import { registerCerts } from './commands/certs/command';
import { registerClock } from './commands/clock/command';
import { registerClusterTest } from './commands/cluster-test/command';
import { registerDemo } from './commands/demo/command';
import { registerDown } from './commands/down/command';
import { registerDu } from './commands/du/command';
import { registerEnvtest } from './commands/envtest/command';
import { registerEtcd } from './commands/etcd/command';
import { registerExplore } from './commands/explore/command';
import { registerInit } from './commands/init/command';
import { registerFault } from './commands/fault/command';
import { registerFeatureGates } from './commands/feature-gates/command';
import { registerFindings } from './commands/findings/command';
import { registerHistory } from './commands/history/command';
import { registerKind } from './commands/kind/command';
import { registerKubeconfig } from './commands/kubeconfig/command';
import { registerKv } from './commands/kv/command';
import { registerLease } from './commands/lease/command';
import { registerLoad } from './commands/load/command';
import { registerMember } from './commands/member/command';
import { registerMigrate } from './commands/migrate/command';
import { registerNode } from './commands/node/command';
import { registerPodRule } from './commands/pod-rule/command';
import { registerReplica } from './commands/replica/command';
import { registerReset } from './commands/reset/command';
import { registerRun } from './commands/run/command';
import { registerServe } from './commands/serve/command';
import { registerSnapshot } from './commands/snapshot/command';
import { registerStatus } from './commands/status/command';
import { registerTop } from './commands/top/command';
import { registerTransfer } from './commands/transfer-leadership/command';
import { registerUi } from './commands/ui/command';
import { registerUndelete } from './commands/undelete/command';
import { registerUp } from './commands/up/command';
import { registerRepair } from './commands/repair/command';
import { registerVerify } from './commands/verify/command';
import { registerWal } from './commands/wal/command';
import { checkPathArguments } from './flags/path-arguments';
import { VersionedProgram } from './flags/version-flag';
import { HELP_LAYOUT } from './output/help';
import { print } from './output/print';

/** The commands, by their heading in the help. `help` joins the last group. */
const COMMAND_GROUPS = {
  'Get started': [registerUp, registerStatus, registerUi, registerRun, registerDown],
  'Use the store': [registerKv, registerLease],
  'Test against the Kubernetes API': [
    registerEnvtest,
    registerKind,
    registerExplore,
    registerFeatureGates,
  ],
  'Control a test server': [
    registerFault,
    registerPodRule,
    registerNode,
    registerClock,
    registerLoad,
    registerReset,
  ],
  'Inspect Kubernetes objects and clients': [registerHistory, registerFindings],
  'Deploy on several machines': [
    registerInit,
    registerServe,
    registerEtcd,
    registerReplica,
    registerApiServer,
  ],
  'Maintain a cluster': [
    registerDu,
    registerTop,
    registerSnapshot,
    registerUndelete,
    registerMember,
    registerTransfer,
    registerCerts,
    registerKubeconfig,
    registerMigrate,
    registerVerify,
    registerRepair,
    registerWal,
  ],
  Other: [registerDemo, registerClusterTest, registerVersion],
};

/** The whole command line, ready to parse. */
export function buildProgram(): Command {
  const program = new VersionedProgram('keelson')
    .description(
      'A replicated, etcd-compatible key-value store, and a Kubernetes API server on top of it.',
    )
    .version(packageVersion(), '-V, --version', 'print the version')
    .configureHelp(HELP_LAYOUT)
    .configureOutput({
      outputError: (text, write) => write(escapeLines(text.replace(/^error: /, 'keelson: '))),
    })
    .hook('preAction', (_program, command) => checkPathArguments(command))
    .hook('preAction', (_program, command) => checkStoreIsRunning(command))
    .showHelpAfterError('(run with --help for usage)')
    .addHelpText('after', '\nRun `keelson <command> --help` for details.');
  for (const [heading, commands] of Object.entries(COMMAND_GROUPS)) {
    program.commandsGroup(`${heading}:`);
    for (const register of commands) register(program);
  }
  return program.helpCommand(true);
}

function registerVersion(program: Command): void {
  program
    .command('version')
    .description('Print the version.')
    .action(() => print(packageVersion()));
}

/** Fails a store command if the cluster is stopped. `apiserver` and `status` are exempt. */
async function checkStoreIsRunning(command: Command): Promise<void> {
  const isClient = command.options.some(({ long, hidden }) => long === '--endpoints' && !hidden);
  if (!isClient || ['apiserver', 'status'].includes(command.name())) return;
  if (command.name() === 'du' && command.getOptionValue('backup') !== undefined) return;
  const { rejectStoppedCluster } =
    require('../setup/data-dir/stopped') as typeof import('../setup/data-dir/stopped');
  await rejectStoppedCluster(command.opts<StoreOptions>(), new RealClock());
}
