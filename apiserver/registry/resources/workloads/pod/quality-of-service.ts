/**
 * The QoS class of a pod (k8s: ComputePodQOS): Guaranteed if every container has limits for CPU and
 * memory and the requests add up to them, BestEffort without any request or limit, else Burstable.
 * Pod-level resources stand for those of the containers.
 */
import type { FeatureGates } from '../../../../features';
import { listAt, objectAt, valueAt } from '../../../../machinery/fields';
import type { Json, KubernetesObject } from '../../../../machinery/object';
import { amountOf } from '../../validation/quantities';
import { hasPodLevelAmounts } from './pod-level-defaults';

/** The class of a defaulted pod. */
export function qualityOfService(pod: KubernetesObject, gates: FeatureGates): string {
  const spec = objectAt(pod, 'spec');
  const isPodLevel = gates.isEnabled('PodLevelResourcesFixKubeletQOSClass')
    ? hasPodLevelAmounts(spec)
    : spec['resources'] !== undefined;
  const owners = isPodLevel
    ? [spec]
    : [...listAt(spec, 'containers'), ...listAt(spec, 'initContainers')];
  let isBestEffort = true;
  let isGuaranteed = true;
  for (const name of ['cpu', 'memory']) {
    let headroom = 0n;
    for (const owner of owners) {
      const limit = positiveAmount(valueAt(owner, 'resources', 'limits', name));
      const request = positiveAmount(valueAt(owner, 'resources', 'requests', name));
      if (limit > 0n || request > 0n) isBestEffort = false;
      if (limit === 0n) isGuaranteed = false;
      headroom += limit - request;
    }
    if (headroom !== 0n) isGuaranteed = false;
  }
  if (isBestEffort) return 'BestEffort';
  return isGuaranteed ? 'Guaranteed' : 'Burstable';
}

function positiveAmount(quantity: Json | undefined): bigint {
  const amount = quantity === undefined ? 0n : amountOf(quantity);
  return amount > 0n ? amount : 0n;
}
