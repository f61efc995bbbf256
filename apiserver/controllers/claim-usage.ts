/** Keeps the condition `Unused` of bound PersistentVolumeClaims, in the versions that have it. */
import { formatTime } from '../machinery/time';
import type { BuiltinTypes } from '../schema';
import {
  conditionOf,
  isPodTerminal,
  keyIn,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PODS,
  watch,
  type Controller,
  type ControllerContext,
  type Pod,
} from './framework';

const USED = {
  status: 'False',
  reason: 'PodUsingPVC',
  message: 'A pod is currently referencing this PVC',
};
const UNUSED = {
  status: 'True',
  reason: 'NoPodsUsingPVC',
  message: 'No pods are currently referencing this PVC',
};

export function claimUsage(
  { client, lister, clock }: ControllerContext,
  { types }: { readonly types: BuiltinTypes },
): Controller {
  if (!types.gates.isEnabled('PersistentVolumeClaimUnusedSinceTime'))
    return { reconcile: () => Promise.resolve() };
  const claims = lister(CLAIMS);
  const usersOf = lister(PODS).index('used-claim', usedClaims);
  return {
    for: CLAIMS,
    watches: [watch(PODS, usedClaims)],
    async reconcile(key) {
      const claim = claims.get(key);
      if (claim?.status.phase !== 'Bound' || claim.metadata.deletionTimestamp !== undefined) return;
      const usage = usersOf(key).length > 0 ? USED : UNUSED;
      if (conditionOf(claim, 'Unused')?.status === usage.status) return;
      const conditions = [
        ...(claim.status.conditions ?? []).filter(({ type }) => type !== 'Unused'),
        { type: 'Unused', ...usage, lastTransitionTime: formatTime(clock.wallMs()) },
      ];
      await client.updateStatus(CLAIMS, { ...claim, status: { ...claim.status, conditions } });
    },
  };
}

function usedClaims(pod: Pod): string[] {
  const { name, namespace } = pod.metadata;
  return (isPodTerminal(pod) ? [] : (pod.spec.volumes ?? []))
    .flatMap((volume) =>
      volume.ephemeral ? `${name}-${volume.name}` : (volume.persistentVolumeClaim?.claimName ?? []),
    )
    .map((claim) => keyIn(namespace, claim));
}
