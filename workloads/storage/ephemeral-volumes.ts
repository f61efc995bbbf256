/** Creates the claims of a Pod's generic ephemeral volumes. They are deleted with the Pod. */
import {
  controllerRef,
  keyOf,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PODS,
  watch,
  type Controller,
  type Draft,
  type PersistentVolumeClaim,
  type Pod,
} from '../../apiserver/controllers';
import { isApiError } from '../../apiserver/machinery/status';
import type { SimulationContext } from '../context';
import { announceOnce, warning } from '../notices';
import { ownershipProblem } from '../scheduler';

export function ephemeralVolumeController(context: SimulationContext): Controller {
  const { client } = context;
  const pods = context.lister(PODS);
  const claims = context.lister(CLAIMS);
  const podsUsing = pods.index('ephemeral-claim', (pod) => [...claimsOf(pod).values()].map(keyOf));
  const events = context.recorder('ephemeral_volume');
  return {
    watches: [
      watch(PODS, (pod) => (claimsOf(pod).size > 0 ? [keyOf(pod)] : [])),
      watch(CLAIMS, (claim) => podsUsing(keyOf(claim)).map(keyOf)),
    ],
    async reconcile(key) {
      const pod = pods.get(key);
      if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return undefined;
      for (const [volume, draft] of claimsOf(pod)) {
        const report = (problem: string): Promise<void> => {
          const notice = warning('FailedBinding', `ephemeral volume ${volume}: ${problem}`);
          return announceOnce(client, events, pod, notice);
        };
        try {
          const claim = claims.get(keyOf(draft)) ?? (await client.create(CLAIMS, draft));
          const problem = ownershipProblem(pod, { isEphemeral: true }, claim);
          if (problem !== undefined) await report(problem);
        } catch (error) {
          if (isApiError(error))
            await report(`create PVC ${draft.metadata.name}: ${error.message}`);
          throw error;
        }
      }
      return undefined;
    },
  };
}

/** By the name of the volume. */
function claimsOf(pod: Pod): Map<string, Draft<PersistentVolumeClaim>> {
  const drafts = new Map<string, Draft<PersistentVolumeClaim>>();
  for (const { name, ephemeral } of pod.spec.volumes ?? []) {
    if (ephemeral?.volumeClaimTemplate === undefined) continue;
    const { metadata: { labels, annotations } = {}, spec } = ephemeral.volumeClaimTemplate;
    const { namespace } = pod.metadata;
    const claimName = `${pod.metadata.name}-${name}`;
    const ownerReferences = [controllerRef(pod)];
    const metadata = { name: claimName, namespace, labels, annotations, ownerReferences };
    drafts.set(name, { metadata, spec });
  }
  return drafts;
}
