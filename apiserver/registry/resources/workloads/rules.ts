/** How the rules of a workload kind are given. */
import type { KubernetesObject } from '../../../machinery/object';
import type { Strategy, StrategyContext } from '../../strategy';
import type { Fill } from '../defaults/fill';

/** Hooks that replace those of the generic strategy, and two that add to it. */
export interface WorkloadRules extends Partial<Strategy> {
  readonly validate: Strategy['validate'];
  /** May change metadata, too. */
  readonly defaults?: Fill;
  /** Runs on create, where `old` is undefined, and on update, after the status has been reset. */
  readonly prepare?: (
    object: KubernetesObject,
    old: KubernetesObject | undefined,
    context: StrategyContext,
  ) => KubernetesObject;
}

/** Warnings about a spec are not repeated while it stays the same. */
export function isNewGeneration(
  object: KubernetesObject,
  old: KubernetesObject | undefined,
): boolean {
  return old === undefined || object.metadata.generation !== old.metadata.generation;
}
