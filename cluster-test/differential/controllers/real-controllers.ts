/** The real controller manager and scheduler, as peers of the simulated ones. */
import { execFileSync } from 'node:child_process';
import {
  missingPrograms,
  runControllerManager,
  runScheduler,
  type Owner,
} from '../../launch/programs';

const UNLIMITED = ['--leader-elect=false', '--kube-api-qps=5000', '--kube-api-burst=5000'];

/** The reason why they cannot run, or false. */
export function missingRealControllers(): string | false {
  return missingPrograms('kube-controller-manager', 'kube-scheduler');
}

/** The Kubernetes version of the real controllers, such as `1.34.3`. */
export function realControllersVersion(): string {
  const output = execFileSync('kube-controller-manager', ['--version'], { encoding: 'utf8' });
  return /\d+\.\d+\.\d+/.exec(output)?.[0] ?? output;
}

/** Runs both without elections, and with client rate limits that they do not reach. */
export function runRealControllers(
  owner: Owner,
  kubeconfig: string,
  controllers: readonly string[],
  binderResyncSeconds = 1,
): void {
  // Refreshes the message of an unschedulable Pod every 30 s, instead of every five minutes.
  runScheduler(owner, kubeconfig, [...UNLIMITED, '--pod-max-in-unschedulable-pods-duration=1s']);
  runControllerManager(owner, kubeconfig, [
    ...UNLIMITED,
    `--controllers=${controllers.join()}`,
    `--pvclaimbinder-sync-period=${binderResyncSeconds}s`,
  ]);
}
