/**
 * Prepares a new object for its strategy and validation (K42): sets the server-owned metadata and
 * drops the client's values for it. Pure: the caller supplies the time and uid.
 */
import type { KubernetesObject } from '../machinery/object';
import { isNamespaceResource, NAMESPACE_FINALIZER, namespaceFinalizers } from './finalizers';
import { withMetadata } from './object-meta';
import { normalized, type ResourceDefinition } from './resource';
import type { StrategyContext } from './strategy';
import { isJsonObject } from '../machinery/json';

/** The label that lets a selector match a namespace by name (k8s: on every one since 1.21). */
export const NAMESPACE_NAME_LABEL = 'kubernetes.io/metadata.name';

/** The values that the server supplies for a new object. */
export interface NewObjectFacts extends StrategyContext {
  readonly namespace: string;
  /** The given name, or a generated one. */
  readonly name: string;
  readonly uid: string;
}

/** The object as it is to be stored, before the strategy's validation. */
export function beforeCreate(
  definition: ResourceDefinition,
  object: KubernetesObject,
  facts: NewObjectFacts,
): KubernetesObject {
  const { strategy, isNamespaced } = definition;
  const identified = withMetadata(object, {
    name: facts.name,
    namespace: isNamespaced ? facts.namespace : undefined,
    uid: facts.uid,
    creationTimestamp: facts.now,
    generation: strategy.hasGeneration ? 1 : object.metadata.generation || undefined,
    selfLink: undefined,
    deletionTimestamp: undefined,
    deletionGracePeriodSeconds: undefined,
    resourceVersion: undefined,
  });
  const prepared = strategy.prepareForCreate(normalized(definition, identified), facts);
  return isNamespaceResource(definition) ? asNewNamespace(prepared) : prepared;
}

/** A namespace has the `kubernetes` finalizer from its first revision (K87). */
function asNewNamespace(namespace: KubernetesObject): KubernetesObject {
  const labels = {
    ...namespace.metadata.labels,
    [NAMESPACE_NAME_LABEL]: namespace.metadata.name ?? '',
  };
  const finalizers = namespaceFinalizers(namespace);
  const spec = isJsonObject(namespace['spec']) ? namespace['spec'] : {};
  return {
    ...withMetadata(namespace, { labels }),
    spec: {
      ...spec,
      finalizers: finalizers.includes(NAMESPACE_FINALIZER)
        ? finalizers
        : [...finalizers, NAMESPACE_FINALIZER],
    },
    status: { phase: 'Active' },
  };
}
