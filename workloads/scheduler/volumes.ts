/** How a Pod's claims restrict its scheduling (k8s: VolumeBinding and VolumeZone). Pure. */
import type {
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  StorageClass,
} from '../../apiserver/controllers';
import { ZONE_LABEL } from '../simulated-node';
import { annotated, annotation, BIND_COMPLETED, SELECTED_NODE } from '../volume-annotations';
import { classNameOf, findVolume, isReservedFor, reservedFor, sizeOf } from '../volume-matching';
import { domainOf, type ClusterView, type Filter, type Rejection } from './cluster-view';
import { claimsOf, ownershipProblem } from './demand';
import { matchesNodeSelector } from './node-affinity';

const IN_USE =
  'node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already ' +
  'in-use by another pod';
const NO_VOLUME = 'node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)';
const OTHER_NODE = "node(s) didn't match PersistentVolume's node affinity";
const OTHER_ZONE = 'node(s) had no available volume zone';
const NOT_PROVISIONABLE = "node(s) didn't find available persistent volumes to bind";

/** A volume's topology labels, each with the Node label that has replaced it. */
const TOPOLOGY_LABELS = Object.entries({
  [ZONE_LABEL]: ZONE_LABEL,
  'topology.kubernetes.io/region': 'topology.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone': ZONE_LABEL,
  'failure-domain.beta.kubernetes.io/region': 'topology.kubernetes.io/region',
});

/** The writes that give a Pod's unbound claims their volumes on one Node. */
export interface Reservation {
  /** Existing volumes, each with the `claimRef` that it gets. */
  readonly volumes: readonly PersistentVolume[];
  /** Claims to provision, each with the annotation that names the Node. */
  readonly claims: readonly PersistentVolumeClaim[];
}

/** The result of {@link planVolumes}. */
export type VolumePlan =
  | { readonly kind: 'blocked'; readonly reason: string }
  | {
      readonly kind: 'possible';
      readonly filter: Filter;
      /** For a Node that passes the filter. Undefined if all claims are bound. */
      readonly reserve: (node: Node) => Reservation | undefined;
    };

/** Checks the claims before any Node is examined. */
export function planVolumes(pod: Pod, view: ClusterView): VolumePlan {
  const claims = usableClaims(pod, view);
  if (typeof claims === 'string') return { kind: 'blocked', reason: claims };
  const unbound = claims.filter((claim) => !hasVolume(claim));
  if (!unbound.every((claim) => isDelayed(claim, view))) {
    return { kind: 'blocked', reason: 'pod has unbound immediate PersistentVolumeClaims' };
  }
  const isTaken = claims.some(
    ({ metadata: { namespace = '', name }, spec }) =>
      spec.accessModes?.includes('ReadWriteOncePod') === true &&
      view.placements.isClaimUsed(namespace, name),
  );
  const bound = claims.filter(hasVolume).map(({ spec }) => view.volume(spec.volumeName ?? ''));
  const reserve = reserver(unbound, view);
  // k8s: zone labels count only for volumes that were bound before the Node was chosen.
  const zoneRejection: Filter = (node) =>
    node.metadata.name === view.reserved || bound.every((volume) => isInZoneOf(node, volume))
      ? undefined
      : [OTHER_ZONE];
  const filter: Filter = (node) =>
    isTaken
      ? [IN_USE]
      : (rejection(node, bound, reserve(node) !== undefined) ?? zoneRejection(node));
  const isSettled = claims.every(({ status }) => status.phase === 'Bound');
  return { kind: 'possible', filter, reserve: isSettled ? () => undefined : reserve };
}

/** The Pod's claims, each once, or why one of them cannot be used. */
function usableClaims(pod: Pod, view: ClusterView): readonly PersistentVolumeClaim[] | string {
  const claims = new Map<string, PersistentVolumeClaim>();
  for (const { name, isEphemeral } of claimsOf(pod)) {
    const claim = view.claim(pod.metadata.namespace ?? '', name);
    const subject = `persistentvolumeclaim "${name}"`;
    if (claim === undefined) {
      const waiting = `waiting for ephemeral volume controller to create the ${subject}`;
      return isEphemeral ? waiting : `${subject} not found`;
    }
    if (claim.status.phase === 'Lost') {
      return `${subject} bound to non-existent persistentvolume "${claim.spec.volumeName}"`;
    }
    if (claim.metadata.deletionTimestamp !== undefined) return `${subject} is being deleted`;
    const problem = ownershipProblem(pod, { isEphemeral }, claim);
    if (problem !== undefined) return problem;
    claims.set(name, claim);
  }
  return [...claims.values()];
}

function hasVolume(claim: PersistentVolumeClaim): boolean {
  return claim.status.phase === 'Bound' || annotation(claim, BIND_COMPLETED) !== undefined;
}

/** A claim that names its volume does not wait for a Node, whatever its class says. */
function isDelayed(claim: PersistentVolumeClaim, view: ClusterView): boolean {
  const mode = classOf(claim, view)?.volumeBindingMode;
  return mode === 'WaitForFirstConsumer' && claim.spec.volumeName === undefined;
}

function rejection(
  node: Node,
  bound: readonly (PersistentVolume | undefined)[],
  canBind: boolean,
): Rejection | undefined {
  const unusable = bound.findIndex((volume) => volume === undefined || !isOn(node, volume));
  const reasons = [
    ...(unusable < 0 ? [] : [bound[unusable] === undefined ? NO_VOLUME : OTHER_NODE]),
    ...(canBind ? [] : [NOT_PROVISIONABLE]),
  ];
  return reasons.length > 0 ? reasons : undefined;
}

function isOn(node: Node, { spec }: PersistentVolume): boolean {
  return matchesNodeSelector(spec.nodeAffinity?.required, node);
}

/** A label may list several zones, joined by `__`. A Node without topology is in every zone. */
function isInZoneOf(node: Node, volume: PersistentVolume | undefined): boolean {
  if (TOPOLOGY_LABELS.every(([key]) => domainOf(node, key) === undefined)) return true;
  return TOPOLOGY_LABELS.every(([key, successor]) => {
    const domains = volume?.metadata.labels?.[key]?.split('__');
    return domains?.includes(domainOf(node, key) ?? domainOf(node, successor) ?? '') ?? true;
  });
}

/** Each claim needs a volume of its own on the Node: an existing one, or else a new one. */
function reserver(
  unbound: readonly PersistentVolumeClaim[],
  view: ClusterView,
): (node: Node) => Reservation | undefined {
  const size = ({ spec }: PersistentVolumeClaim): bigint => sizeOf(spec.resources?.requests);
  const wishes = unbound
    .toSorted((a, b) => Number(size(a) - size(b)))
    .map((claim) => {
      const suitable = (annotation(claim, SELECTED_NODE) === undefined ? view.volumes() : [])
        .filter((volume) => volume.spec.claimRef === undefined || isReservedFor(volume, claim))
        .filter((volume) => findVolume(claim, [volume]));
      return { claim, suitable, held: suitable.find((volume) => isReservedFor(volume, claim)) };
    });
  return (node) => {
    const chosen = new Map<PersistentVolume, PersistentVolumeClaim>();
    const claims: PersistentVolumeClaim[] = [];
    for (const { claim, suitable, held } of wishes) {
      const selected = annotation(claim, SELECTED_NODE);
      if (selected === node.metadata.name) continue;
      if (selected !== undefined || (held !== undefined && !isOn(node, held))) return undefined;
      const free = suitable.filter((volume) => !chosen.has(volume) && isOn(node, volume));
      const volume = findVolume(claim, free);
      if (volume !== undefined) chosen.set(volume, claim);
      else if (!canProvision(classOf(claim, view), node)) return undefined;
      else claims.push(annotated(claim, { [SELECTED_NODE]: node.metadata.name }));
    }
    const volumes = [...chosen].flatMap(([volume, claim]) => reservedFor(volume, claim) ?? []);
    return { volumes, claims };
  };
}

function classOf(claim: PersistentVolumeClaim, view: ClusterView): StorageClass | undefined {
  return view.storageClass(classNameOf(claim) ?? '');
}

function canProvision(storageClass: StorageClass | undefined, node: Node): boolean {
  if (storageClass?.provisioner === 'kubernetes.io/no-provisioner') return false;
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
