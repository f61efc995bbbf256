/** Adds up the desired replicas of the workloads that control a set of pods. */
import { numberAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { quoted } from '../../machinery/status';
import type { ControllerContext } from '../controller';
import { controllerOf, getObject } from '../objects';
import { objectPath } from '../resource-table';

/** The sum and the uids of the workloads in it, or why there is no sum. */
export type ExpectedScale =
  | { readonly kind: 'found'; readonly replicas: number; readonly uids: readonly string[] }
  | { readonly kind: 'failed'; readonly message: string };

interface Lookup extends Pick<ControllerContext, 'client' | 'resources'> {
  readonly namespace: string;
  readonly signal: AbortSignal;
}

/** Counts each workload once. Pods without a controller add nothing. */
export async function expectedScale(
  pods: readonly KubernetesObject[],
  lookup: Lookup,
): Promise<ExpectedScale> {
  const visited = new Set<string>();
  const counted = new Set<string>();
  let replicas = 0;
  for (const pod of pods) {
    const owner = controllerOf(pod);
    if (owner === undefined || visited.has(textAt(owner, 'uid'))) continue;
    visited.add(textAt(owner, 'uid'));
    const workload = await workloadOf(owner, lookup);
    if (counted.has(textAt(workload, 'uid'))) continue;
    counted.add(textAt(workload, 'uid'));
    const scale = await readOwner(workload, '/scale', lookup);
    if (scale === undefined) {
      const message = `found no controllers for pod ${quoted(pod.metadata.name ?? '')}`;
      return { kind: 'failed', message };
    }
    replicas += numberAt(scale, 'spec', 'replicas') ?? 0;
  }
  return { kind: 'found', replicas, uids: [...visited, ...counted] };
}

/** During a rollout a Deployment has several ReplicaSets; its own replicas are what counts. */
async function workloadOf(owner: JsonObject, lookup: Lookup): Promise<JsonObject> {
  if (owner['kind'] !== 'ReplicaSet') return owner;
  const replicaSet = await readOwner(owner, '', lookup);
  const parent = replicaSet === undefined ? undefined : controllerOf(replicaSet);
  return parent?.['kind'] === 'Deployment' ? parent : owner;
}

async function readOwner(
  owner: JsonObject,
  suffix: '' | '/scale',
  { client, resources, namespace, signal }: Lookup,
): Promise<KubernetesObject | undefined> {
  const resource = resources.ofKind(textAt(owner, 'apiVersion'), textAt(owner, 'kind'));
  if (resource === undefined) return undefined;
  const path = objectPath(resource, { namespace, name: textAt(owner, 'name') });
  const object = await getObject(client, path + suffix, signal);
  return object?.metadata.uid === owner['uid'] ? object : undefined;
}
