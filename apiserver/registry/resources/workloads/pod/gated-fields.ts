/** The fields of pods that are behind feature gates. */
import { valueAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import { all, each, inside, when, without, type Fill } from '../../defaults/fill';
import { dropping, gated, type GatedFields } from '../../gated-fields';
import { containerLists, containerStatusLists } from './container-lists';

const stopSignal = when(
  ({ lifecycle }) => valueAt(lifecycle, 'stopSignal') !== undefined,
  inside('lifecycle', without('stopSignal')),
  when(({ lifecycle }) => sameJson(lifecycle, {}), without('lifecycle')),
);

const projection = (name: string): Fill =>
  each('volumes', inside('projected', each('sources', without(name))));

const podSpecGates = [
  gated('ClusterTrustBundleProjection', projection('clusterTrustBundle')),
  gated('ContainerStopSignals', all(...containerLists.map((list) => each(list, stopSignal)))),
  gated('GenericWorkload', without('schedulingGroup', 'workloadRef')),
  gated('PodCertificateRequest', projection('podCertificate')),
];

/** The gates of the pod spec at a path. */
export function podSpecGatesAt(...path: readonly string[]): readonly GatedFields[] {
  return podSpecGates.map(({ gate, drop }) =>
    gated(
      gate,
      path.reduceRight((fill, name) => inside(name, fill), drop),
    ),
  );
}

/** For a pod's spec. */
export const dropGatedPodFields = dropping(podSpecGatesAt('spec'));

const volumeStatus = all(
  ...containerStatusLists.map((list) => each(list, each('volumeMounts', without('volumeStatus')))),
);

/** For a pod's status. */
export const dropGatedPodStatus = dropping([
  gated(
    'DRANodeAllocatableResources',
    inside('status', without('nodeAllocatableResourceClaimStatuses')),
  ),
  gated('ImageVolumeWithDigest', inside('status', volumeStatus)),
]);
