/** Starts the shell scripts of a scenario: `run` steps and `ready`. */
import { DATA_DIR_VARIABLE, STEP_VARIABLE } from '../../../setup/settings/cluster-settings';
import { Process, type ProcessOptions } from './process';
import type { Testbed } from './testbed';

/** Where a script runs. */
export interface ScriptOptions extends Pick<ProcessOptions, 'cwd' | 'env'> {
  readonly testbed: Pick<Testbed, 'adminKubeconfig' | 'directory'>;
}

/** `kubectl` and `keelson` in the script act on the testbed's server, as the administrator. */
export function startScript(
  script: string,
  step: number,
  { cwd, env, testbed }: ScriptOptions,
): Promise<Process> {
  return Process.start({
    command: ['sh', '-ec', script],
    cwd,
    env: {
      ...env,
      KUBECONFIG: testbed.adminKubeconfig,
      [DATA_DIR_VARIABLE]: testbed.directory,
      [STEP_VARIABLE]: String(step),
    },
    temporaryDirectory: testbed.directory,
  });
}
