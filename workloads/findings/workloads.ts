/** Workloads of every kind in one shape, each with its Pods. Pure. */
import {
  controllerOf,
  isPodActive,
  type Container,
  type Pod,
  type PodSpec,
  type PodTemplateSpec,
  type StoredObject,
} from '../../apiserver/controllers';
import { numberAt, valueAt } from '../../apiserver/machinery/fields';

/** What a user would name: a Deployment rather than its ReplicaSets, or a bare Pod. */
export interface Workload {
  readonly object: StoredObject;
  /** The object and its ReplicaSets. */
  readonly owners: readonly StoredObject[];
  readonly pods: readonly Pod[];
  readonly template: PodShape;
  /** The template and the present Pods, which admission or a controller may have changed. */
  readonly shapes: readonly PodShape[];
  /** How many Pods should run all the time; 0 for Jobs. */
  readonly replicas: number;
}

/** A Pod or a template. */
export interface PodShape {
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: PodSpec;
}

/** Leaves out what is being deleted. */
export function workloadsOf(
  owners: readonly StoredObject[],
  pods: readonly Pod[],
): readonly Workload[] {
  const byUid = new Map(owners.map((each) => [each.metadata.uid, each]));
  const rootOf = (object: StoredObject): StoredObject => {
    const owner = byUid.get(controllerOf(object)?.uid ?? '');
    if (owner === undefined) return object;
    if (object.kind === 'Pod') return rootOf(owner);
    return object.kind === 'ReplicaSet' && owner.kind === 'Deployment' ? owner : object;
  };
  const groups = new Map<StoredObject, { owners: StoredObject[]; pods: Pod[] }>();
  for (const object of [...owners, ...pods]) {
    const root = rootOf(object);
    const group = groups.getOrInsert(root, { owners: [], pods: [] });
    if (object.kind === 'Pod') group.pods.push(object as Pod);
    else group.owners.push(object);
  }
  return [...groups]
    .filter(([object]) => object.metadata.deletionTimestamp === undefined)
    .map(([object, group]) => ({
      object,
      ...group,
      template: shapeOf(templateOf(object)),
      shapes: [templateOf(object), ...group.pods.filter(isPodActive)].map(shapeOf),
      replicas: replicasOf(object),
    }));
}

/** Init containers first. */
export function containersIn({ initContainers = [], containers }: PodSpec): readonly Container[] {
  return [...initContainers, ...containers];
}

function shapeOf({ metadata, spec = { containers: [] } }: PodTemplateSpec): PodShape {
  return { labels: metadata?.labels ?? {}, spec };
}

function templateOf(object: StoredObject): PodTemplateSpec {
  if (object.kind === 'Pod') return object;
  const owner = object.kind === 'CronJob' ? valueAt(object, 'spec', 'jobTemplate') : object;
  return (valueAt(owner, 'spec', 'template') ?? {}) as PodTemplateSpec;
}

function replicasOf(object: StoredObject): number {
  if (object.kind === 'Pod') return isPodActive(object as Pod) ? 1 : 0;
  if (object.kind === 'DaemonSet') return numberAt(object, 'status', 'desiredNumberScheduled') ?? 0;
  return numberAt(object, 'spec', 'replicas') ?? 0;
}
