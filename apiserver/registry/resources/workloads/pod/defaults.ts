/** Defaults of pods and pod templates (K88). k8s: pkg/apis/core/v1/defaults.go. */
import type { FeatureGates } from '../../../../features';
import type { FieldName } from '../../../../machinery/field-names';
import { listAt, numberAt, objectAt, textAt, valueAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import {
  absent,
  all,
  each,
  emptyText,
  ensured,
  inside,
  nonzero,
  roundedAmounts,
  roundedResources,
  when,
  without,
  type Fill,
} from '../../defaults/fill';
import { containerStatusLists, inHandlers } from './container-lists';
import { impliedByPodLimits } from './pod-level-defaults';
import { pullPolicyOf } from './pull-policy';

const probe = all(
  nonzero({ failureThreshold: 3, periodSeconds: 10, successThreshold: 1, timeoutSeconds: 1 }),
  inside('httpGet', emptyText({ path: '/', scheme: 'HTTP' })),
  inside('grpc', absent({ service: '' })),
);

const handler = inside('httpGet', emptyText({ path: '/', scheme: 'HTTP' }));

const fieldReference = inside('fieldRef', emptyText({ apiVersion: 'v1' }));

function pullPolicy(field: FieldName, imageField: FieldName): Fill {
  return (owner) =>
    owner[field] === undefined
      ? { ...owner, [field]: pullPolicyOf(textAt(owner, imageField)) }
      : owner;
}

/** A resource that has a limit but no request gets a request equal to the limit. */
const requestsFromLimits = inside('resources', (resources) => {
  const limits = objectAt(resources, 'limits');
  if (Object.keys(limits).length === 0) return resources;
  const requests = objectAt(resources, 'requests');
  const merged = { ...limits, ...requests };
  const sorted = Object.entries(merged).sort(([a], [b]) => (a < b ? -1 : 1));
  const isSame = Object.keys(requests).length === sorted.length;
  return isSame ? resources : { ...resources, requests: Object.fromEntries(sorted) };
});

const container = all(
  pullPolicy('imagePullPolicy', 'image'),
  emptyText({
    terminationMessagePath: '/dev/termination-log',
    terminationMessagePolicy: 'File',
  }),
  roundedResources,
  each('ports', emptyText({ protocol: 'TCP' })),
  each(
    'env',
    inside('valueFrom', fieldReference, inside('fileKeyRef', absent({ optional: false }))),
  ),
  inside('livenessProbe', probe),
  inside('readinessProbe', probe),
  inside('startupProbe', probe),
  inside('lifecycle', inside('postStart', handler), inside('preStop', handler)),
);

const fileMode = absent({ defaultMode: 0o644 });

/** The defaults of volume sources, in pods and in PersistentVolumes. */
export const volumeSource = all(
  inside('hostPath', absent({ type: '' })),
  inside('iscsi', emptyText({ iscsiInterface: 'default' })),
  inside('rbd', emptyText({ keyring: '/etc/ceph/keyring', pool: 'rbd', user: 'admin' })),
  inside(
    'azureDisk',
    absent({ cachingMode: 'ReadWrite', fsType: 'ext4', kind: 'Shared', readOnly: false }),
  ),
  inside('scaleIO', emptyText({ fsType: 'xfs', storageMode: 'ThinProvisioned' })),
);

/** The `spec` of a template for PersistentVolumeClaims. */
export const volumeClaimDefaults = inside(
  'spec',
  absent({ volumeMode: 'Filesystem' }),
  roundedResources,
);

const volume = all(
  when((found) => Object.keys(found).every((field) => field === 'name'), absent({ emptyDir: {} })),
  inside('secret', fileMode),
  inside('configMap', fileMode),
  inside('downwardAPI', fileMode, each('items', fieldReference)),
  inside(
    'projected',
    fileMode,
    each(
      'sources',
      inside('serviceAccountToken', absent({ expirationSeconds: 3600 })),
      inside('downwardAPI', each('items', fieldReference)),
    ),
  ),
  volumeSource,
  inside('ephemeral', inside('volumeClaimTemplate', volumeClaimDefaults)),
);

const imageVolumes = each('volumes', inside('image', pullPolicy('pullPolicy', 'reference')));

/** Host ports follow container ports where the pod uses the host's network. */
const hostPorts = when(
  (spec) => valueAt(spec, 'hostNetwork') === true,
  ...(['containers', 'initContainers'] as const).map((name) =>
    each(
      name,
      each('ports', (port) => {
        const hasHostPort = port['hostPort'] !== undefined && port['hostPort'] !== 0;
        const number = port['containerPort'];
        return hasHostPort || number === 0 ? port : { ...port, hostPort: number };
      }),
    ),
  ),
);

/** Keeps the deprecated `serviceAccount` equal to `serviceAccountName`. */
const serviceAccount: Fill = (spec) => {
  const name = textAt(spec, 'serviceAccountName') || textAt(spec, 'serviceAccount');
  return name === '' ? spec : { ...spec, serviceAccount: name, serviceAccountName: name };
};

/** The defaults of a pod's spec, in pods and in templates. */
const podSpec = all(
  emptyText({
    dnsPolicy: 'ClusterFirst',
    restartPolicy: 'Always',
    schedulerName: 'default-scheduler',
  }),
  absent({ securityContext: {}, terminationGracePeriodSeconds: 30 }),
  each('containers', container),
  each('initContainers', container),
  each('ephemeralContainers', container),
  each('volumes', volume),
  inside('overhead', roundedAmounts),
  roundedResources,
  serviceAccount,
);

/** Init containers were once given in these annotations; Kubernetes drops them. */
const obsoleteAnnotations = inside(
  'metadata',
  inside(
    'annotations',
    without(
      'pod.alpha.kubernetes.io/init-containers',
      'pod.alpha.kubernetes.io/init-container-statuses',
      'pod.beta.kubernetes.io/init-containers',
      'pod.beta.kubernetes.io/init-container-statuses',
    ),
  ),
  when(({ annotations }) => sameJson(annotations, {}), without('annotations')),
);

/** Defaults the field `template`. */
export const templateDefaults = inside(
  'template',
  obsoleteAnnotations,
  ensured('spec', podSpec, imageVolumes),
);

const positiveGrace: Fill = (spec) =>
  (numberAt(spec, 'terminationGracePeriodSeconds') ?? 0) < 0
    ? { ...spec, terminationGracePeriodSeconds: 1 }
    : spec;

/** `podIP` is the first of `podIPs`; where they disagree, the older field wins. */
const podAddresses: Fill = (status) => {
  const ip = textAt(status, 'podIP');
  const first = textAt(listAt(status, 'podIPs')[0], 'ip');
  if (ip === first) return status;
  return ip === '' ? { ...status, podIP: first } : { ...status, podIPs: [{ ip }] };
};

const statusAmounts = all(inside('allocatedResources', roundedAmounts), roundedResources);

/** A pod gets more defaults than a template. */
export const podDefaults = (gates: FeatureGates): Fill =>
  all(
    obsoleteAnnotations,
    ensured(
      'spec',
      podSpec,
      when(() => gates.isEnabled('ImageVolume'), imageVolumes),
      absent({ enableServiceLinks: true }),
      each('containers', requestsFromLimits),
      each('initContainers', requestsFromLimits),
      when(
        () =>
          gates.isEnabled('PodLevelResources') &&
          !gates.isEnabled('PodLevelResourcesFixDefaulting'),
        impliedByPodLimits,
      ),
      hostPorts,
      positiveGrace,
    ),
    inside(
      'status',
      podAddresses,
      statusAmounts,
      ...containerStatusLists.map((list) => each(list, statusAmounts)),
    ),
  );

/** A template gets no protocol, so that an upgrade rolls out no new pods. */
export const probeProtocol: Fill = inside(
  'spec',
  inHandlers(inside('httpGet', absent({ protocol: 'HTTP1' }))),
);
