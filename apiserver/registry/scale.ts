/**
 * The `/scale` view of a workload (K46): converts between autoscaling/v1 Scale and the object it
 * scales. Deployments, ReplicaSets, StatefulSets and ReplicationControllers have their replica
 * counts at the same paths; only the selector's form differs. A CRD declares its own paths.
 */
import type { ScalePaths } from '../crd/schema';
import { invalidField } from '../machinery/field-error';
import { listAt, objectAt, textAt, valueAt } from '../machinery/fields';
import { isJsonObject } from '../machinery/json';
import type { GroupVersionKind, Json, JsonObject, KubernetesObject } from '../machinery/object';
import { internalError, invalid } from '../machinery/status';
import type { ResourceDefinition } from './resource';

/** The kind that every `/scale` subresource accepts and returns. */
export const SCALE_KIND: GroupVersionKind = {
  group: 'autoscaling',
  version: 'v1',
  kind: 'Scale',
};

const builtinPaths: ScalePaths = {
  specReplicasPath: 'spec.replicas',
  statusReplicasPath: 'status.replicas',
  labelSelectorPath: 'spec.selector',
};

/** The Scale of an object. For a custom resource, pass the paths from its CRD. */
export function scaleOf(
  object: KubernetesObject,
  paths: ScalePaths = builtinPaths,
): KubernetesObject {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata;
  const replicasAt = (path: string): Json => valueAt(object, ...path.split('.')) ?? 0;
  const replicas = replicasAt(paths.specReplicasPath);
  const found = valueAt(object, ...paths.labelSelectorPath.split('.'));
  const selector = typeof found === 'string' ? found : selectorText(found);
  return {
    kind: SCALE_KIND.kind,
    apiVersion: 'autoscaling/v1',
    metadata: {
      ...(name === undefined ? {} : { name }),
      ...(namespace === undefined ? {} : { namespace }),
      ...(uid === undefined ? {} : { uid }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
      ...(creationTimestamp === undefined ? {} : { creationTimestamp }),
    },
    spec: replicas === 0 ? {} : { replicas },
    status: {
      replicas: replicasAt(paths.statusReplicasPath),
      ...(selector === '' ? {} : { selector }),
    },
  };
}

/** The object with the Scale's number of replicas and its preconditions (uid, resourceVersion). */
export function applyScale(
  object: KubernetesObject,
  scale: KubernetesObject,
  { specReplicasPath }: ScalePaths = builtinPaths,
): KubernetesObject {
  const { resourceVersion, uid } = scale.metadata;
  const replicas = objectAt(scale, 'spec')['replicas'] ?? 0;
  return {
    ...withValueAt(object, specReplicasPath.split('.'), replicas),
    metadata: {
      ...object.metadata,
      ...(uid === undefined ? {} : { uid }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
    },
  };
}

/** The desired replicas as a set of managed fields. */
export function replicasFieldSet({ specReplicasPath }: ScalePaths = builtinPaths): JsonObject {
  const path = specReplicasPath.split('.').map((name) => `f:${name}`);
  return withValueAt({}, path, {});
}

function withValueAt(
  object: JsonObject,
  path: readonly string[],
  value: Json | undefined,
): JsonObject {
  const [name = '', ...rest] = path;
  const inner = rest.length === 0 ? value : withValueAt(objectAt(object, name), rest, value);
  return { ...object, [name]: inner };
}

/** Rejects negative replicas. A custom resource reports them under its own field instead. */
export function checkScale(
  { custom }: ResourceDefinition,
  name: string,
  scale: KubernetesObject,
): void {
  const replicas = valueAt(scale, 'spec', 'replicas') ?? 0;
  if (custom !== undefined || (typeof replicas === 'number' && replicas >= 0)) return;
  const cause = invalidField('spec.replicas', replicas, 'must be greater than or equal to 0');
  throw invalid(SCALE_KIND, name, [{ ...cause }]);
}

/** k8s: a custom resource has no Scale until its replicas field is set. */
export function checkScalable({ custom }: ResourceDefinition, object: KubernetesObject): void {
  const path = custom?.scale?.specReplicasPath;
  if (path === undefined || valueAt(object, ...path.split('.')) !== undefined) return;
  throw internalError(`the spec replicas field ".${path}" does not exist`);
}

/** k8s: a selector as text, for HorizontalPodAutoscalers: `a=b,c in (d,e)`. */
function selectorText(selector: Json | undefined): string {
  if (!isJsonObject(selector)) return '';
  const { matchLabels, matchExpressions } = selector;
  const isLabelSelector = isJsonObject(matchLabels) || Array.isArray(matchExpressions);
  const labels = isLabelSelector ? (isJsonObject(matchLabels) ? matchLabels : {}) : selector;
  const terms = Object.entries(labels).map(([key, value]) => `${key}=${textAt(value)}`);
  for (const expression of asObjects(matchExpressions)) terms.push(expressionText(expression));
  const keyOf = (term: string): string => /[^!= ]+/.exec(term)?.[0] ?? '';
  return terms.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)).join(',');
}

function expressionText({ key, operator, values }: JsonObject): string {
  const list = listAt(values)
    .map((value) => textAt(value))
    .sort();
  const name = textAt(key);
  switch (operator) {
    case 'In':
      return `${name} in (${list.join(',')})`;
    case 'NotIn':
      return `${name} notin (${list.join(',')})`;
    case 'Exists':
      return name;
    default:
      return `!${name}`;
  }
}

function asObjects(value: Json | undefined): readonly JsonObject[] {
  return Array.isArray(value) ? (value as readonly Json[]).filter(isJsonObject) : [];
}
