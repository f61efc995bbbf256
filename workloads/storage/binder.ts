/**
 * Binds claims to volumes and reclaims released volumes, as `plan-claim.ts` and `plan-volume.ts`
 * say. One queue has both: a claim's key contains a slash, and a volume's does not.
 */
import {
  conditionOf,
  keyIn,
  keyOf,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STORAGE_CLASSES,
  watch,
  type Controller,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
} from '../../apiserver/controllers';
import { claimKeysOf, usersOfClaims } from '../claim-users';
import type { SimulationContext } from '../context';
import { annotation, BIND_COMPLETED } from '../volume-annotations';
import { planClaim } from './plan-claim';
import { planVolume } from './plan-volume';
import { stepRunner, type Step } from './steps';

export function volumeBinderController(context: SimulationContext): Controller {
  const { client } = context;
  const claims = context.lister(CLAIMS);
  const volumes = context.lister(VOLUMES);
  const classes = context.lister(STORAGE_CLASSES);
  const usersOf = usersOfClaims(context.lister(PODS));
  const volumesFor = volumes.index('claim', (volume) => [claimKeyOf(volume)]);
  const claimsNaming = claims.index('volume', ({ spec }) => [spec.volumeName ?? '']);
  const take = stepRunner(context, 'persistentvolume-controller');

  const claimStep = (claim: PersistentVolumeClaim): Step =>
    planClaim(claim, {
      volume: volumes.get(claim.spec.volumeName ?? ''),
      candidates: [...volumesFor(keyOf(claim)), ...volumesFor('')],
      classes: classes.all(),
      unscheduled: usersOf(keyOf(claim))
        .filter(isUnscheduled)
        .map(({ metadata }) => metadata.name),
    });
  const volumeStep = async (volume: PersistentVolume): Promise<Step> => {
    const key = claimKeyOf(volume);
    const uid = volume.spec.claimRef?.uid;
    let claim = claims.get(key);
    // Reclaiming cannot be undone, so a lister that lags is no proof that the claim is gone.
    const isNamed = uid !== undefined && key.includes('/');
    if (isNamed && claim?.metadata.uid !== uid) claim = await client.get(CLAIMS, key);
    return planVolume(volume, claim?.metadata.uid === uid ? claim : undefined);
  };
  const affectedBy = (volume: PersistentVolume): string[] => {
    const key = claimKeyOf(volume);
    const searching = key === '' ? claimsNaming('') : [];
    return [keyOf(volume), key, ...[...claimsNaming(keyOf(volume)), ...searching].map(keyOf)];
  };
  return {
    for: CLAIMS,
    watches: [
      watch(CLAIMS, (claim) => volumesFor(keyOf(claim)).map(keyOf)),
      watch(VOLUMES, affectedBy),
      watch(PODS, (pod) => (isUnscheduled(pod) ? claimKeysOf(pod) : [])),
      watch(STORAGE_CLASSES, () => claimsNaming('').map(keyOf)),
    ],
    async reconcile(key) {
      const claim = claims.get(key);
      const volume = volumes.get(key);
      if (volume !== undefined) await take(volume, await volumeStep(volume));
      if (claim === undefined) return undefined;
      // A provisioner can be faster than the lister of volumes, and Lost must not be a guess.
      const name = claim.spec.volumeName;
      const isBound = annotation(claim, BIND_COMPLETED) !== undefined && name !== undefined;
      if (isBound && !volumes.get(name) && (await client.get(VOLUMES, name))) return undefined;
      await take(claim, claimStep(claim));
      return undefined;
    },
  };
}

/** Whether scheduling has failed. Kubernetes, too, overlooks a Pod that is scheduled at once. */
function isUnscheduled(pod: Pod): boolean {
  return conditionOf(pod, 'PodScheduled')?.status === 'False';
}

/** Empty for a volume without a `claimRef`. */
function claimKeyOf({ spec: { claimRef } }: PersistentVolume): string {
  return claimRef === undefined ? '' : keyIn(claimRef.namespace, claimRef.name ?? '');
}
