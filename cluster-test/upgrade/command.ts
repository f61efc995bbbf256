/** Runs the `keelson` command of a chosen version. */
import { RealClock } from '../../base/node';
import { LOCAL_DEFAULTS } from '../../setup/settings/cluster-options';
import { replicaSpec } from '../../supervisor/processes';
import { dataPaths } from '../../setup/data-dir/data-directory';
import { SupervisedChild } from '../../supervisor/children/supervised-child';
import { run } from '../launch/kubectl';
import { KEELSON } from '../launch/process-cluster';

/** Runs a command that must succeed, and returns its output. */
export async function outputOf(command: string, ...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await run(process.execPath, [command, ...args]);
  if (exitCode === 0) return stdout;
  throw new Error(`keelson ${args.join(' ')} exited with ${exitCode}: ${stdout}${stderr}`);
}

/** Starts the current version on the data of a stopped replica, beside the others' supervisor. */
export async function startUpgraded(dataDir: string, name: string): Promise<SupervisedChild> {
  const options = { ...LOCAL_DEFAULTS, dataDir };
  const context = { options, paths: dataPaths(dataDir), nodeArgs: [KEELSON] };
  const spec = replicaSpec(context, name, () => true);
  const child = new SupervisedChild(spec, [], {
    clock: new RealClock(),
    restart: false,
    say: console.error,
  });
  child.start();
  const { failure } = await child.started();
  if (failure !== undefined) throw new Error(`Cannot start ${name}: ${failure}`);
  return child;
}
