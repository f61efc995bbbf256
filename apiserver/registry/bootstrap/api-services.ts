/**
 * One APIService for each group version that this server serves locally (K73). Clients read them to
 * learn which APIs exist and are available. k8s: kube-aggregator's autoregistration.
 */
import type { GroupVersionResource, KubernetesObject } from '../../machinery/object';

/** Marks an APIService that the server created and may therefore delete. */
export const AUTOMANAGED_LABEL = 'kube-aggregator.kubernetes.io/automanaged';

/** The reason for a backend of simulated Pods. Discovery leaves its group version out. */
export const SIMULATED_REASON = 'SimulatedEndpoints';

/** The priority of a group, and of a version within its group. Higher comes first. */
interface Rank {
  readonly groupPriorityMinimum: number;
  readonly versionPriority: number;
}

/** k8s: DefaultGenericAPIServicePriorities and related tables. Most versions have priority 15. */
const GROUP_PRIORITIES: Readonly<Record<string, number>> = {
  '': 18_000,
  apps: 17_800,
  'events.k8s.io': 17_750,
  'authentication.k8s.io': 17_700,
  'authorization.k8s.io': 17_600,
  autoscaling: 17_500,
  batch: 17_400,
  'certificates.k8s.io': 17_300,
  'networking.k8s.io': 17_200,
  policy: 17_100,
  'rbac.authorization.k8s.io': 17_000,
  'storage.k8s.io': 16_800,
  'apiextensions.k8s.io': 16_700,
  'admissionregistration.k8s.io': 16_700,
  'scheduling.k8s.io': 16_600,
  'coordination.k8s.io': 16_500,
  'node.k8s.io': 16_300,
  'discovery.k8s.io': 16_200,
  'flowcontrol.apiserver.k8s.io': 16_100,
  'resource.k8s.io': 16_200,
  'storagemigration.k8s.io': 15_800,
};

const VERSION_PRIORITIES: Readonly<Record<string, number>> = {
  'v1.': 1,
  'v2.autoscaling': 30,
  'v1.resource.k8s.io': 21,
  'v1.flowcontrol.apiserver.k8s.io': 21,
};

/** Custom resources rank after all built-in groups. */
const CUSTOM: Rank = { groupPriorityMinimum: 1_000, versionPriority: 100 };

type GroupVersion = Pick<GroupVersionResource, 'group' | 'version'>;

/** The APIServices of the built-in groups, except apiregistration.k8s.io itself. */
export function builtinApiServices(served: readonly GroupVersion[]): readonly KubernetesObject[] {
  const services = served
    .filter(({ group }) => group !== 'apiregistration.k8s.io')
    .map((each) => {
      const name = apiServiceName(each);
      const groupPriorityMinimum = GROUP_PRIORITIES[each.group] ?? CUSTOM.groupPriorityMinimum;
      const rank = { groupPriorityMinimum, versionPriority: VERSION_PRIORITIES[name] ?? 15 };
      return [name, apiService(each, rank, 'onstart')] as const;
    });
  return [...new Map(services).values()];
}

/** The APIService for a group version that CRDs serve. */
export function customApiService(served: GroupVersion): KubernetesObject {
  return apiService(served, CUSTOM, 'true');
}

/** An APIService's name, such as `v1.apps`, or `v1.` for the core group. */
export function apiServiceName({ group, version }: GroupVersion): string {
  return `${version}.${group}`;
}

function apiService(served: GroupVersion, rank: Rank, managed: string): KubernetesObject {
  const { group, version } = served;
  return {
    kind: 'APIService',
    apiVersion: 'apiregistration.k8s.io/v1',
    metadata: { name: apiServiceName(served), labels: { [AUTOMANAGED_LABEL]: managed } },
    spec: { ...(group === '' ? {} : { group }), version, ...rank },
  };
}
