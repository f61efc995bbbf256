/** Adds up the desired replicas of the workloads that control a set of pods. */
import { numberAt } from '../../machinery/fields';
import { quoted } from '../../machinery/status';
import {
  controllerOf,
  type ControllerContext,
  type OwnerReference,
  type Pod,
  type StoredObject,
} from '../framework';
import { objectPath } from '../resource-table';

/** The sum and the uids of the workloads in it, or why there is no sum. */
export type ExpectedScale =
  | { readonly kind: 'found'; readonly replicas: number; readonly uids: readonly string[] }
  | { readonly kind: 'failed'; readonly message: string };

interface Lookup extends Pick<ControllerContext, 'client' | 'resources' | 'flow'> {
  readonly namespace: string;
}

/** Counts each workload once. Pods without a controller add nothing. */
export async function expectedScale(pods: readonly Pod[], lookup: Lookup): Promise<ExpectedScale> {
  const visited = new Map<string, { readonly owner: OwnerReference; readonly pod: Pod }>();
  await lookup.flow.each(pods, (pod) => {
    const owner = controllerOf(pod);
    if (owner !== undefined && !visited.has(owner.uid)) visited.set(owner.uid, { owner, pod });
  });
  const counted = new Set<string>();
  let replicas = 0;
  for (const { owner, pod } of visited.values()) {
    const workload = await workloadOf(owner, lookup);
    if (counted.has(workload.uid)) continue;
    counted.add(workload.uid);
    const scale = await readOwner(workload, '/scale', lookup);
    if (scale === undefined) {
      const message = `found no controllers for pod ${quoted(pod.metadata.name)}`;
      return { kind: 'failed', message };
    }
    replicas += numberAt(scale, 'spec', 'replicas') ?? 0;
  }
  return { kind: 'found', replicas, uids: [...visited.keys(), ...counted] };
}

/** The Deployment of a ReplicaSet, which has several during a rollout; otherwise `owner`. */
async function workloadOf(owner: OwnerReference, lookup: Lookup): Promise<OwnerReference> {
  if (owner.kind !== 'ReplicaSet') return owner;
  const replicaSet = await readOwner(owner, '', lookup);
  const parent = replicaSet === undefined ? undefined : controllerOf(replicaSet);
  return parent?.kind === 'Deployment' ? parent : owner;
}

async function readOwner(
  owner: OwnerReference,
  suffix: '' | '/scale',
  { client, resources, namespace }: Lookup,
): Promise<StoredObject | undefined> {
  const resource = resources.ofKind(owner.apiVersion, owner.kind);
  if (resource === undefined) return undefined;
  const path = objectPath(resource, { namespace, name: owner.name });
  const object = (await client.find(path + suffix)) as StoredObject | undefined;
  return object?.metadata.uid === owner.uid ? object : undefined;
}
