/**
 * Prepares a new object for its strategy and validation (K42): sets the server-owned metadata and
 * drops the client's values for it. Pure: the caller supplies the time and uid.
 */
import type { KubernetesObject } from '../machinery/object';
import { withMetadata } from './object-meta';
import { normalized, type ResourceDefinition } from './resource';
import type { StrategyContext } from './strategy';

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
  return strategy.prepareForCreate(normalized(definition, identified), facts);
}
