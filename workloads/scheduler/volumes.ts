/** How a Pod's claims restrict its scheduling. Pure. */
import type { Node, PersistentVolumeClaim, Pod, StorageClass } from '../../apiserver/controllers';
import { classNameOf, findVolume } from '../volume-matching';
import { domainOf, type ClusterView, type Cost, type Filter } from './cluster-view';
import { claimsOf, ownershipProblem } from './demand';
import { matchesNodeSelector } from './node-affinity';

/** Tells the provisioner of a `WaitForFirstConsumer` claim which Node needs the volume. */
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';

const IN_USE = [
  'node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already ' +
    'in-use by another pod',
];
const NO_VOLUME = ['node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)'];
const OTHER_NODE = ["node(s) didn't match PersistentVolume's node affinity"];
const NOT_PROVISIONABLE = ["node(s) didn't find available persistent volumes to bind"];

/** The result of {@link planVolumes}. */
export type VolumePlan =
  | { readonly kind: 'blocked'; readonly reason: string }
  | {
      readonly kind: 'possible';
      readonly filter: Filter;
      /** Prefers a Node that is already selected, where a volume may be half bound. */
      readonly cost: Cost;
      /** Claims that are bound only after a Node is selected. */
      readonly delayed: readonly PersistentVolumeClaim[];
    };

/** Checks the claims before any Node is examined. */
export function planVolumes(pod: Pod, view: ClusterView): VolumePlan {
  const blocked = (reason: string): VolumePlan => ({ kind: 'blocked', reason });
  const claims: PersistentVolumeClaim[] = [];
  for (const { name, isEphemeral } of claimsOf(pod)) {
    const claim = view.claim(pod.metadata.namespace ?? '', name);
    const subject = `persistentvolumeclaim "${name}"`;
    if (claim === undefined) {
      const waiting = `waiting for ephemeral volume controller to create the ${subject}`;
      return blocked(isEphemeral ? waiting : `${subject} not found`);
    }
    if (claim.status.phase === 'Lost') {
      return blocked(
        `${subject} bound to non-existent persistentvolume "${claim.spec.volumeName}"`,
      );
    }
    if (claim.metadata.deletionTimestamp !== undefined)
      return blocked(`${subject} is being deleted`);
    const problem = ownershipProblem(pod, { isEphemeral }, claim);
    if (problem !== undefined) return blocked(problem);
    claims.push(claim);
  }
  const delayed = claims.filter(({ status }) => status.phase !== 'Bound');
  if (delayed.some((claim) => classOf(claim, view)?.volumeBindingMode !== 'WaitForFirstConsumer')) {
    return blocked('pod has unbound immediate PersistentVolumeClaims');
  }
  const filters = [
    ...claims.map((claim) => claimFilter(claim, view)),
    existingVolumesFilter(
      delayed.filter((claim) => needsExistingVolume(claim, view)),
      view,
    ),
  ];
  const filter: Filter = (node) => filters.map((each) => each(node)).find(Boolean);
  const selected = delayed.map(({ metadata }) => metadata.annotations?.[SELECTED_NODE]);
  const cost: Cost = ({ metadata }) => (selected.includes(metadata.name) ? 0 : 1);
  return { kind: 'possible', filter, cost, delayed };
}

function claimFilter(claim: PersistentVolumeClaim, view: ClusterView): Filter {
  const { namespace = '', name, annotations } = claim.metadata;
  const isExclusive = claim.spec.accessModes?.includes('ReadWriteOncePod') === true;
  if (isExclusive && view.placements.isClaimUsed(namespace, name)) return () => IN_USE;
  if (claim.status.phase === 'Bound') {
    const volume = view.volume(claim.spec.volumeName ?? '');
    if (volume === undefined) return () => NO_VOLUME;
    const required = volume.spec.nodeAffinity?.required;
    return (node) => (matchesNodeSelector(required, node) ? undefined : OTHER_NODE);
  }
  // An earlier selection does not count: another claim may have taken that Node's last volume.
  if (needsExistingVolume(claim, view)) return () => undefined;
  const storageClass = classOf(claim, view);
  const selected = annotations?.[SELECTED_NODE];
  return (node) => {
    const isSelectable = selected === undefined || selected === node.metadata.name;
    return isSelectable && allowsTopology(storageClass, node) ? undefined : NOT_PROVISIONABLE;
  };
}

function needsExistingVolume(claim: PersistentVolumeClaim, view: ClusterView): boolean {
  return classOf(claim, view)?.provisioner === 'kubernetes.io/no-provisioner';
}

/** Each claim needs a volume of its own, or the first would tie the Pod to a Node without more. */
function existingVolumesFilter(
  claims: readonly PersistentVolumeClaim[],
  view: ClusterView,
): Filter {
  if (claims.length === 0) return () => undefined;
  const suitable = view
    .volumes()
    .filter((volume) => claims.some((claim) => findVolume(claim, [volume])));
  // Two of the Pod's volumes may name one claim.
  const distinct = new Set(claims);
  return (node) => {
    let left = suitable.filter(({ spec }) =>
      matchesNodeSelector(spec.nodeAffinity?.required, node),
    );
    for (const claim of distinct) {
      const taken = findVolume(claim, left);
      if (taken === undefined) return NOT_PROVISIONABLE;
      left = left.filter((volume) => volume !== taken);
    }
    return undefined;
  };
}

function classOf(claim: PersistentVolumeClaim, view: ClusterView): StorageClass | undefined {
  return view.storageClass(classNameOf(claim) ?? '');
}

function allowsTopology(storageClass: StorageClass | undefined, node: Node): boolean {
  const terms = storageClass?.allowedTopologies ?? [];
  return (
    terms.length === 0 ||
    terms.some(({ matchLabelExpressions = [] }) =>
      matchLabelExpressions.every(({ key, values }) =>
        values.some((value) => value === domainOf(node, key)),
      ),
    )
  );
}
