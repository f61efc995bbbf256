/**
 * Binds claims to volumes and reclaims released volumes, as `plan-claim.ts` and `plan-volume.ts`
 * say. One queue has both: a claim's key contains a slash, and a volume's does not.
 */
import {
  keyIn,
  keyOf,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  STORAGE_CLASSES,
  watch,
  type Controller,
  type Kind,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { announce, announceOnce } from '../notices';
import { annotation, BIND_COMPLETED, SELECTED_NODE } from './annotations';
import { planClaim } from './plan-claim';
import { planVolume } from './plan-volume';
import type { Step } from './steps';

type Subject = PersistentVolume | PersistentVolumeClaim;

export function volumeBinderController(context: SimulationContext): Controller {
  const { client } = context;
  const [claims, volumes] = [context.lister(CLAIMS), context.lister(VOLUMES)];
  const [classes, nodes] = [context.lister(STORAGE_CLASSES), context.lister(NODES)];
  const volumesFor = volumes.index('claim', (volume) => [claimKeyOf(volume)]);
  const claimsNaming = claims.index('volume', ({ spec }) => [spec.volumeName ?? '']);
  const take = stepRunner(context);

  const claimStep = (claim: PersistentVolumeClaim): Step =>
    planClaim(claim, {
      volume: volumes.get(claim.spec.volumeName ?? ''),
      candidates: [...volumesFor(keyOf(claim)), ...volumesFor('')],
      classes: classes.all(),
      selectedNode: nodes.get(annotation(claim, SELECTED_NODE) ?? ''),
    });
  const volumeStep = async (volume: PersistentVolume): Promise<Step> => {
    const [key, uid] = [claimKeyOf(volume), volume.spec.claimRef?.uid];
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
      watch(STORAGE_CLASSES, () => claimsNaming('').map(keyOf)),
    ],
    async reconcile(key) {
      const [claim, volume] = [claims.get(key), volumes.get(key)];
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

/** Empty for a volume without a `claimRef`. */
function claimKeyOf({ spec: { claimRef } }: PersistentVolume): string {
  return claimRef === undefined ? '' : keyIn(claimRef.namespace, claimRef.name ?? '');
}

function stepRunner(context: SimulationContext): (subject: Subject, step: Step) => Promise<void> {
  const { client } = context;
  const events = context.recorder('persistentvolume-controller');
  return async (subject, step) => {
    if (step.kind === 'none') return;
    if (step.kind === 'wait') return announceOnce(client, events, subject, step.notice);
    const { object, notice } = step;
    const kind: Kind<Subject> = object.kind === VOLUMES.kind ? VOLUMES : CLAIMS;
    const preconditions = { resourceVersion: object.metadata.resourceVersion };
    if (step.kind === 'delete') await client.delete(kind, object, { preconditions });
    else await client[step.kind](kind, object);
    if (notice !== undefined) announce(events, subject, notice);
  };
}
