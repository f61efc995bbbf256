/**
 * The command line. Each `commands/NAME/command.ts` declares flags and help, and loads its
 * implementation only when it runs: `keelson --help` loads neither LevelDB nor an X.509 library.
 */
import { Command } from 'commander';
import { packageVersion } from '../base/node/package-info';
import { registerApiServer } from './commands/apiserver/command';
import { registerClusterTest } from './commands/cluster-test/command';
import { registerDemo } from './commands/demo/command';
import { registerKv } from './commands/kv/command';
import { registerLease } from './commands/lease/command';
import { registerMember } from './commands/member/command';
import { registerMigrate } from './commands/migrate/command';
import { registerReplica } from './commands/replica/command';
import { registerSnapshot } from './commands/snapshot/command';
import { registerStatus } from './commands/status/command';
import { registerTransfer } from './commands/transfer-leadership/command';
import { registerUp } from './commands/up/command';
import { registerVerify } from './commands/verify/command';
import { registerWal } from './commands/wal/command';

/** The whole command line, ready to parse. */
export function buildProgram(): Command {
  const program = new Command('keelson')
    .description(
      'A Kubernetes-compatible API server on its own replicated store.\n\n' +
        'keelson up starts a local cluster of several processes that kubectl uses like any ' +
        'Kubernetes API. It runs no containers: it is a control plane.',
    )
    .version(packageVersion(), '-V, --version', 'print the version')
    .configureOutput({
      outputError: (text, write) => write(text.replace(/^error: /, 'keelson: ')),
    })
    .showHelpAfterError('(--help shows what there is)')
    .addHelpText(
      'after',
      '\nExamples:\n' +
        '  keelson up                           3 replicas and an API server on port 6443\n' +
        '  keelson up --replicas 1 --port 0     the smallest cluster, on any free port\n' +
        '  keelson status                       who leads, and how far each replica is\n' +
        '  keelson member add replica-4         a further replica, without a vote at first\n' +
        '  keelson kv list --prefix /registry --keys-only',
    );
  registerUp(program);
  registerDemo(program);
  registerStatus(program);
  registerTransfer(program);
  registerMember(program);
  registerKv(program);
  registerLease(program);
  registerReplica(program);
  registerApiServer(program);
  registerWal(program);
  registerSnapshot(program);
  registerVerify(program);
  registerClusterTest(program);
  registerMigrate(program);
  return program;
}
