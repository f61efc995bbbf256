/** The fields of pods that are behind feature gates. */
import type { FieldName } from '../../../../machinery/field-names';
import { objectsAt, textAt, valueAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { JsonObject } from '../../../../machinery/object';
import { all, each, inside, when, without, type Fill } from '../../defaults/fill';
import { dropping, gated, type GatedFields } from '../../gated-fields';
import { byName, containerStatusLists, inContainers, inHandlers } from './container-lists';

const stopSignal = when(
  ({ lifecycle }) => valueAt(lifecycle, 'stopSignal') !== undefined,
  inside('lifecycle', without('stopSignal')),
  when(({ lifecycle }) => sameJson(lifecycle, {}), without('lifecycle')),
);

const projection = (name: FieldName): Fill =>
  each('volumes', inside('projected', each('sources', without(name))));

function withoutItems(list: FieldName, isDropped: (item: JsonObject) => boolean): Fill {
  return (owner) => {
    const kept = objectsAt(owner, list).filter((item) => !isDropped(item));
    if (kept.length === objectsAt(owner, list).length) return owner;
    return kept.length === 0 ? without(list)(owner) : { ...owner, [list]: kept };
  };
}

/** Removes the image volumes of a pod spec, and their mounts. */
const imageVolumes: Fill = (spec) => {
  const isImage = ({ image }: JsonObject): boolean => image !== undefined;
  const images = byName(objectsAt(spec, 'volumes').filter(isImage));
  const mounts = withoutItems('volumeMounts', ({ name }) => images.has(textAt(name)));
  return images.size === 0
    ? spec
    : all(withoutItems('volumes', isImage), inContainers(mounts))(spec);
};

const procMount = when(
  (context) => (context['procMount'] ?? 'Default') !== 'Default',
  (context) => ({ ...context, procMount: 'Default' }),
);

const restartRules = all(
  inContainers(without('restartPolicyRules')),
  each(
    'initContainers',
    when(({ restartPolicy }) => restartPolicy !== 'Always', without('restartPolicy')),
  ),
  each('containers', without('restartPolicy')),
  each('ephemeralContainers', without('restartPolicy')),
);

const claims = all(without('resourceClaims'), inContainers(inside('resources', without('claims'))));
const groupsPolicy = inside('securityContext', without('supplementalGroupsPolicy'));
/** Any other value is rejected, because the Pod would not be isolated. */
const defaultNetwork = when(({ podNetwork }) => podNetwork === 'Default', without('podNetwork'));
const resizePolicy = inContainers(without('resizePolicy'));

const fileUsers = all(without('defaultUser', 'user'), each('items', without('user')));
const inSources: Fill = (owner) =>
  all(...Object.keys(owner).map((name) => inside(name, fileUsers)))(owner);
const volumeUsers = each(
  'volumes',
  ...(['configMap', 'downwardAPI', 'secret'] as const).map((name) => inside(name, fileUsers)),
  inside('projected', fileUsers, each('sources', inSources)),
);

const podSpecGates = [
  gated('AtomicWriteVolumeUserFields', volumeUsers),
  gated('CgroupNamespacesSupport', inContainers(without('hostCgroupNamespace'))),
  gated('CgroupOptions', inContainers(inside('securityContext', without('cgroupOptions')))),
  gated('ClusterTrustBundleProjection', projection('clusterTrustBundle')),
  { ...gated('ContainerRestartRules', restartRules), since: 'ContainerRestartPolicyDropped' },
  gated('ContainerStopSignals', inContainers(stopSignal)),
  gated('DynamicResourceAllocation', claims),
  gated('EmptyDirVolumeMode', each('volumes', inside('emptyDir', without('mode')))),
  gated('EnvFiles', inContainers(each('env', inside('valueFrom', without('fileKeyRef'))))),
  gated('EvictionRequestAPI', without('evictionResponders')),
  gated('GenericWorkload', without('schedulingGroup', 'workloadRef')),
  gated('GRPCContainerProbeTLS', inHandlers(inside('grpc', without('mode')))),
  gated('H2CContainerProbe', inHandlers(inside('httpGet', without('protocol')))),
  gated('HostnameOverride', without('hostnameOverride')),
  gated('ImageVolume', imageVolumes),
  gated('InPlacePodVerticalScaling', resizePolicy),
  gated('NetworkIsolatedPods', defaultNetwork),
  gated('PodCertificateRequest', projection('podCertificate')),
  gated('PodLevelResources', without('resources')),
  gated('ProcMountType', inContainers(inside('securityContext', procMount))),
  gated('SELinuxChangePolicy', inside('securityContext', without('seLinuxChangePolicy'))),
  gated('SupplementalGroupsPolicy', groupsPolicy),
  gated('UserNamespacesSupport', without('hostUsers')),
  gated('VolumeBindMountOptions', inContainers(each('volumeMounts', without('bindMountOptions')))),
] as const;

export function podSpecGatesAt(...path: readonly FieldName[]): readonly GatedFields[] {
  return podSpecGates.map((feature) => ({
    ...feature,
    drop: path.reduceRight((fill, name) => inside(name, fill), feature.drop),
  }));
}

export const dropGatedPodFields = dropping(podSpecGatesAt('spec'));

const ofStatus = (...names: readonly FieldName[]): Fill => inside('status', without(...names));
const inStatuses = (drop: Fill): Fill =>
  inside('status', ...containerStatusLists.map((list) => each(list, drop)));

/** Drops gated status fields. A rule covers the spec too if using the feature there keeps them. */
export const dropGatedPodStatus = dropping([
  gated('CSIVolumeHealth', ofStatus('volumeHealth', 'volumeStatuses')),
  gated('DRAExtendedResource', ofStatus('extendedResourceClaimStatus')),
  gated(
    'DRANodeAllocatableResources',
    ofStatus('nodeAllocatableResourceClaimStatuses', 'extraNodeAllocatableResources'),
  ),
  gated(
    'DynamicResourceAllocation',
    all(inside('spec', claims), ofStatus('resourceClaimStatuses')),
  ),
  gated('ImageVolumeWithDigest', inStatuses(each('volumeMounts', without('volumeStatus')))),
  gated('InPlacePodLevelResourcesVerticalScaling', ofStatus('allocatedResources', 'resources')),
  gated(
    'InPlacePodVerticalScaling',
    all(
      inside('spec', resizePolicy),
      ofStatus('resize'),
      inStatuses(without('allocatedResources', 'resources')),
    ),
  ),
  gated(
    'PodObservedGenerationTracking',
    inside(
      'status',
      without('observedGeneration'),
      each('conditions', without('observedGeneration')),
    ),
  ),
  gated('ResourceHealthStatus', inStatuses(without('allocatedResourcesStatus'))),
  gated('SupplementalGroupsPolicy', all(inside('spec', groupsPolicy), inStatuses(without('user')))),
]);
