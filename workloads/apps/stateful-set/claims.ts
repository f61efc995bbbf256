/**
 * The claims of a StatefulSet's Pods. Pure.
 *
 * The retention policy works through owner references and the garbage collector. `whenDeleted:
 * Delete` makes the set the owner, and `whenScaled: Delete` a Pod that is about to be scaled away.
 */
import {
  controllerRef,
  type Draft,
  type OwnerReference,
  type PersistentVolumeClaim,
  type Pod,
  type StatefulSet,
} from '../../../apiserver/controllers';
import { claimName } from './identity';

/** Looks up a claim by name in the set's namespace. */
export type FindClaim = (name: string) => PersistentVolumeClaim | undefined;

/** Returns the claims of a Pod that exist. */
export function claimsOf(set: StatefulSet, pod: string, find: FindClaim): PersistentVolumeClaim[] {
  return (set.spec.volumeClaimTemplates ?? []).flatMap((each) => find(claimName(each, pod)) ?? []);
}

/** Returns the claims of a Pod that have to be created. */
export function missingClaims(
  set: StatefulSet,
  pod: string,
  find: FindClaim,
): Draft<PersistentVolumeClaim>[] {
  const isOwned = set.spec.persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete';
  return (set.spec.volumeClaimTemplates ?? [])
    .filter((template) => find(claimName(template, pod)) === undefined)
    .map((template) => ({
      metadata: {
        ...template.metadata,
        name: claimName(template, pod),
        namespace: set.metadata.namespace,
        labels: { ...template.metadata.labels, ...set.spec.selector.matchLabels },
        ...(isOwned ? { ownerReferences: [controllerRef(set)] } : {}),
      },
      spec: template.spec,
    }));
}

/** Whether the claim still belongs to a deleted Pod of this name, and will be collected. */
export function isDoomed(set: StatefulSet, claim: PersistentVolumeClaim, pod: string): boolean {
  if (set.spec.persistentVolumeClaimRetentionPolicy?.whenScaled !== 'Delete') return false;
  const references = claim.metadata.ownerReferences ?? [];
  return references.some(({ kind, name }) => kind === 'Pod' && name === pod);
}

/** Returns the claim with the owner that the policy asks for; undefined if it needs no change. */
export function withRetention(
  claim: PersistentVolumeClaim,
  {
    set,
    pod,
    isSurplus,
  }: { readonly set: StatefulSet; readonly pod: Pod; readonly isSurplus: boolean },
): PersistentVolumeClaim | undefined {
  const { whenDeleted, whenScaled } = set.spec.persistentVolumeClaimRetentionPolicy ?? {};
  const references = claim.metadata.ownerReferences ?? [];
  const targetOf = ({ kind, name }: OwnerReference): StatefulSet | Pod | undefined =>
    [set, pod].find((each) => each.kind === kind && each.metadata.name === name);
  const ours = references.filter((reference) => targetOf(reference) !== undefined);
  const others = references.filter((reference) => targetOf(reference) === undefined);
  // The claim is on its way out with an earlier set or Pod of the same name.
  if (ours.some((reference) => reference.uid !== targetOf(reference)?.metadata.uid))
    return undefined;
  let owner: StatefulSet | Pod | undefined = whenDeleted === 'Delete' ? set : undefined;
  if (isSurplus && whenScaled === 'Delete') owner = pod;
  // An object can have only one controller.
  if (others.some(({ controller }) => controller === true)) owner = undefined;
  const wanted = owner === undefined ? [] : [controllerRef(owner)];
  const isRight = ours.every(
    ({ uid, controller }) => uid === wanted[0]?.uid && controller === true,
  );
  if (isRight && ours.length === wanted.length) return undefined;
  return { ...claim, metadata: { ...claim.metadata, ownerReferences: [...others, ...wanted] } };
}
