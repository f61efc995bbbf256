/**
 * Fields behind feature gates that are off by default. They are dropped from a write without an
 * error, unless the stored object already uses the feature.
 */
import type { FieldError } from '../../../machinery/field-error';
import { objectAt, valueAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import { all, each, inside, when, without, type Fill } from '../defaults/fill';
import { containerLists, containerStatusLists } from './pod/container-lists';

/** Drops gated fields from an object; `old` is the one that it replaces. */
export type DropGated = (object: KubernetesObject, old?: KubernetesObject) => KubernetesObject;

/** Takes one fill for each gate: it removes the fields, or returns its argument if none is set. */
export function dropping(gates: readonly Fill[]): DropGated {
  return (object, old) => {
    let kept: JsonObject = object;
    for (const drop of gates) {
      const dropped = drop(kept);
      if (dropped !== kept && (old === undefined || drop(old) === old)) kept = dropped;
    }
    return kept === object ? object : { ...kept, metadata: object.metadata };
  };
}

const stopSignal = when(
  ({ lifecycle }) => valueAt(lifecycle, 'stopSignal') !== undefined,
  inside('lifecycle', without('stopSignal')),
  when(({ lifecycle }) => sameJson(lifecycle, {}), without('lifecycle')),
);

const projection = (name: string): Fill =>
  each('volumes', inside('projected', each('sources', without(name))));

const podSpecGates: Readonly<Record<string, Fill>> = {
  ClusterTrustBundleProjection: projection('clusterTrustBundle'),
  ContainerStopSignals: all(...containerLists.map((list) => each(list, stopSignal))),
  GenericWorkload: without('schedulingGroup'),
  PodCertificateRequest: projection('podCertificate'),
};

/** The gates of the pod spec at a path. */
export function podSpecGatesAt(...path: readonly string[]): readonly Fill[] {
  return Object.values(podSpecGates).map((gate) =>
    path.reduceRight((fill, name) => inside(name, fill), gate),
  );
}

/** For a pod's spec. */
export const dropGatedPodFields = dropping(podSpecGatesAt('spec'));

/** For a pod's status: DRANodeAllocatableResources and ImageVolumeWithDigest. */
export const dropGatedPodStatus = dropping([
  inside('status', without('nodeAllocatableResourceClaimStatuses')),
  inside(
    'status',
    ...containerStatusLists.map((list) =>
      each(list, each('volumeMounts', without('volumeStatus'))),
    ),
  ),
]);

/** The gate MaxUnavailableStatefulSet. */
export const maxUnavailableGate = inside(
  'spec',
  inside('updateStrategy', inside('rollingUpdate', without('maxUnavailable'))),
);

const listValues = without('bools', 'ints', 'strings', 'versions');
const listAttributes: Fill = (attributes) => {
  const entries = Object.keys(attributes).map(
    (name) => [name, listValues(objectAt(attributes, name))] as const,
  );
  return entries.every(([name, value]) => value === attributes[name])
    ? attributes
    : Object.fromEntries(entries);
};

/** For a ResourceSlice: DRANodeAllocatableResources and DRAListTypeAttributes. */
export const dropGatedSliceFields = dropping([
  inside('spec', each('devices', without('nodeAllocatableResourceMappings'))),
  inside('spec', each('devices', inside('attributes', listAttributes))),
]);

/**
 * `seLinuxChangePolicy: MountOption` needs the gate SELinuxMount, unless the stored object has a
 * policy already. Returns the errors of an update without the one for that value.
 */
export function withoutGateErrors(
  errors: readonly FieldError[],
  object: KubernetesObject,
  old: KubernetesObject | undefined,
): readonly FieldError[] {
  return errors.filter(({ field, reason }) => {
    if (reason !== 'FieldValueNotSupported' || !field.endsWith('.seLinuxChangePolicy')) return true;
    const path = field.split('.');
    return valueAt(object, ...path) !== 'MountOption' || valueAt(old, ...path) === undefined;
  });
}
