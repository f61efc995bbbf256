/** Tells a user who waits for a Pod why none will run. */
import type { AdmissionPlugin } from '../../apiserver/admission';

/** A step of admission that accepts everything, and calls `hint` for the first workload. */
export function workloadsHint(hint: (message: string) => void): AdmissionPlugin {
  let isDone = false;
  return {
    name: 'WorkloadsHint',
    resources: [
      'pods',
      'deployments.apps',
      'replicasets.apps',
      'statefulsets.apps',
      'daemonsets.apps',
      'jobs.batch',
      'cronjobs.batch',
    ],
    validate: ({ operation, subresource, isDryRun, kind, namespace, name }) => {
      if (!isDone && operation === 'create' && subresource === '' && !isDryRun) {
        isDone = true;
        hint(
          `keelson does not run ${kind.kind} ${namespace}/${name} or any other workload. ` +
            'Start it with --workloads to simulate Nodes, Pods and rollouts.',
        );
      }
      return Promise.resolve();
    },
  };
}
