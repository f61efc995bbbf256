/** Tells a user who waits for a Pod or a certificate why none will come. */
import type { AdmissionParts, AdmissionPlugin } from '../../apiserver/admission';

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

/** For a user whose manifests need cert-manager. */
export const CERT_MANAGER_ADVICE =
  'With --workloads, the option --cert-manager (certManager) stands in for cert-manager.';

/** A step of admission that warns of a CA that nothing will inject. */
export function certManagerHint({ resourceOfKind }: AdmissionParts): AdmissionPlugin {
  return {
    name: 'CertManagerHint',
    resources: [
      'mutatingwebhookconfigurations.admissionregistration.k8s.io',
      'validatingwebhookconfigurations.admissionregistration.k8s.io',
    ],
    validate: (write) => {
      const source = write.object?.metadata.annotations?.['cert-manager.io/inject-ca-from'];
      if (source !== undefined && !resourceOfKind('cert-manager.io/v1', 'Certificate')) {
        write.warn(`nothing injects the CA of ${source}. ${CERT_MANAGER_ADVICE}`);
      }
      return Promise.resolve();
    },
  };
}
