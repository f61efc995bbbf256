/** Decides the next writes to the ReplicaSets of a Deployment. Pure. */
import type { Draft, ReplicaSet } from '../../../apiserver/controllers';
import { sameJson } from '../../../apiserver/machinery/json';
import { asLatest, expiredSets, newReplicaSet, resized } from './revisions';
import {
  hasOldPods,
  isScaling,
  recreateSizes,
  rollingSizes,
  scaledSizes,
  setsOf,
  type PodsOf,
  type Rollout,
  type Sizes,
} from './sizes';
import { isComplete } from './status';

/** One step. The writes of a step cause the reconcile that plans the next. */
export type Plan =
  | { readonly kind: 'create'; readonly set: Draft<ReplicaSet> }
  | {
      readonly kind: 'adjust';
      readonly updates: readonly { readonly from: ReplicaSet; readonly to: ReplicaSet }[];
      readonly deletions: readonly ReplicaSet[];
    };

/** Whether the rollout goes on. A pause, a change of scale and a deletion each hold it. */
export function isAdvancing(rollout: Rollout): boolean {
  const { metadata, spec } = rollout.deployment;
  return metadata.deletionTimestamp === undefined && spec.paused !== true && !isScaling(rollout);
}

/** Returns the next step. */
export function planRollout(rollout: Rollout, podsOf: PodsOf): Plan {
  const { deployment, current } = rollout;
  if (deployment.metadata.deletionTimestamp !== undefined) {
    return { kind: 'adjust', updates: [], deletions: [] };
  }
  if (!isAdvancing(rollout)) return adjustment(rollout, scaledSizes(rollout));
  const isRecreate = deployment.spec.strategy?.type === 'Recreate';
  if (isRecreate && (current !== undefined || hasOldPods(rollout, podsOf))) {
    return adjustment(rollout, recreateSizes(rollout, podsOf));
  }
  if (current === undefined) return { kind: 'create', set: newReplicaSet(rollout) };
  return adjustment(rollout, rollingSizes(rollout, current));
}

function adjustment(rollout: Rollout, sizes: Sizes): Plan {
  const { deployment, current } = rollout;
  const updates = setsOf(rollout).flatMap((from) => {
    const size = sizes.get(from);
    const latest = from === current ? asLatest(from, rollout) : from;
    const to = size === undefined ? latest : resized(latest, size, deployment);
    return sameJson(from, to) ? [] : [{ from, to }];
  });
  const isAtRest = deployment.spec.paused === true || isComplete(deployment, deployment.status);
  const deletions = isAtRest && updates.length === 0 ? expiredSets(rollout) : [];
  return { kind: 'adjust', updates, deletions };
}
