/**
 * ClusterRoles of Kubernetes' controllers (K73), each for the service account of its name in
 * `kube-system`. keelson runs few of these controllers, but an external kube-controller-manager
 * needs the roles.
 */
import { onlyWith } from '../../features';
import type { JsonObject } from '../../machinery/object';
import { EVENTS, inGroups, named, READ, rule } from './objects';

const APPS = ['apps', 'extensions'];
const CERTIFICATES = 'certificates.k8s.io';
const STORAGE = 'storage.k8s.io';
const READ_UPDATE = `${READ} update`;
const PODS_OF_WORKLOADS = rule('create delete list patch watch', '', 'pods');

/** Rules by the name of the controller. */
export const CONTROLLER_RULES: Readonly<Record<string, readonly JsonObject[]>> = {
  'attachdetach-controller': [
    rule('list watch', '', 'persistentvolumeclaims persistentvolumes'),
    rule(READ, '', 'nodes'),
    rule('patch update', '', 'nodes/status'),
    rule('list watch', '', 'pods'),
    EVENTS,
    rule(`create delete ${READ}`, STORAGE, 'volumeattachments'),
    rule(READ, STORAGE, 'csidrivers'),
    rule(READ, STORAGE, 'csinodes'),
  ],
  'certificate-controller': [
    rule(`delete ${READ}`, CERTIFICATES, 'certificatesigningrequests'),
    rule(
      'update',
      CERTIFICATES,
      'certificatesigningrequests/approval certificatesigningrequests/status',
    ),
    named('kubernetes.io/kube-apiserver-client-kubelet', rule('approve', CERTIFICATES, 'signers')),
    named(
      'kubernetes.io/kube-apiserver-client kubernetes.io/kube-apiserver-client-kubelet ' +
        'kubernetes.io/kubelet-serving kubernetes.io/legacy-unknown',
      rule('sign', CERTIFICATES, 'signers'),
    ),
    rule('create', 'authorization.k8s.io', 'subjectaccessreviews'),
    EVENTS,
  ],
  'clusterrole-aggregation-controller': [
    rule(`escalate ${READ_UPDATE} patch`, 'rbac.authorization.k8s.io', 'clusterroles'),
  ],
  'cronjob-controller': [
    rule(READ_UPDATE, 'batch', 'cronjobs'),
    rule(`create delete patch ${READ_UPDATE}`, 'batch', 'jobs'),
    rule('update', 'batch', 'cronjobs/status'),
    rule('update', 'batch', 'cronjobs/finalizers'),
    rule('delete list watch', '', 'pods'),
    EVENTS,
  ],
  'daemon-set-controller': [
    inGroups(APPS, rule(READ, '', 'daemonsets')),
    inGroups(APPS, rule('update', '', 'daemonsets/status')),
    inGroups(APPS, rule('update', '', 'daemonsets/finalizers')),
    rule('list watch', '', 'nodes'),
    PODS_OF_WORKLOADS,
    rule('create', '', 'pods/binding'),
    rule(`create delete patch ${READ_UPDATE}`, 'apps', 'controllerrevisions'),
    EVENTS,
  ],
  'deployment-controller': [
    inGroups(APPS, rule(READ_UPDATE, '', 'deployments')),
    inGroups(APPS, rule('update', '', 'deployments/status')),
    inGroups(APPS, rule('update', '', 'deployments/finalizers')),
    inGroups(APPS, rule(`create delete patch ${READ_UPDATE}`, '', 'replicasets')),
    rule(READ_UPDATE, '', 'pods'),
    EVENTS,
  ],
  'device-taint-eviction-controller': [
    rule(`delete ${READ}`, '', 'pods'),
    rule('patch update', '', 'pods/status'),
    rule(READ, 'resource.k8s.io', 'resourceclaims'),
    rule(READ, 'resource.k8s.io', 'resourceslices'),
    rule(READ, 'resource.k8s.io', 'deviceclasses'),
    EVENTS,
    onlyWith(
      'DRADeviceTaintRules',
      rule('patch update', 'resource.k8s.io', 'devicetaintrules/status'),
    ),
    onlyWith('DRADeviceTaintRules', rule(READ, 'resource.k8s.io', 'devicetaintrules')),
  ],
  'disruption-controller': [
    inGroups(APPS, rule(READ, '', 'deployments')),
    inGroups(APPS, rule(READ, '', 'replicasets')),
    rule(READ, '', 'replicationcontrollers'),
    rule(READ, 'policy', 'poddisruptionbudgets'),
    rule(READ, 'apps', 'statefulsets'),
    rule('update', 'policy', 'poddisruptionbudgets/status'),
    rule('patch update', '', 'pods/status'),
    rule('get', '*', '*/scale'),
    EVENTS,
  ],
  'endpoint-controller': [
    rule(READ, '', 'pods services'),
    rule(`create delete ${READ_UPDATE}`, '', 'endpoints'),
    rule('create', '', 'endpoints/restricted'),
    EVENTS,
  ],
  'endpointslice-controller': [
    rule(READ, '', 'nodes pods services'),
    rule('update', '', 'services/finalizers'),
    rule(`create delete ${READ_UPDATE}`, 'discovery.k8s.io', 'endpointslices'),
    EVENTS,
  ],
  'endpointslicemirroring-controller': [
    rule(READ, '', 'endpoints services'),
    rule('update', '', 'services/finalizers'),
    rule('update', '', 'endpoints/finalizers'),
    rule(`create delete ${READ_UPDATE}`, 'discovery.k8s.io', 'endpointslices'),
    EVENTS,
  ],
  'ephemeral-volume-controller': [
    rule(READ, '', 'pods'),
    rule('update', '', 'pods/finalizers'),
    rule(`create ${READ}`, '', 'persistentvolumeclaims'),
    EVENTS,
  ],
  'expand-controller': [
    rule(`patch ${READ_UPDATE}`, '', 'persistentvolumes'),
    rule('patch update', '', 'persistentvolumeclaims/status'),
    rule(READ, '', 'persistentvolumeclaims'),
    EVENTS,
    onlyWith('RevisedVolumeRoles', rule('get', '', 'services'), false),
  ],
  'generic-garbage-collector': [rule(`delete patch ${READ_UPDATE}`, '*', '*'), EVENTS],
  'horizontal-pod-autoscaler': [
    rule(READ, 'autoscaling', 'horizontalpodautoscalers'),
    rule('update', 'autoscaling', 'horizontalpodautoscalers/status'),
    rule('get update', '*', '*/scale'),
    rule('list watch', '', 'pods'),
    rule('list watch', 'metrics.k8s.io', 'pods'),
    rule(READ, 'custom.metrics.k8s.io', '*'),
    rule(READ, 'external.metrics.k8s.io', '*'),
    EVENTS,
  ],
  'job-controller': [
    rule(`patch ${READ_UPDATE}`, 'batch', 'jobs'),
    rule('update', 'batch', 'jobs/status'),
    rule('update', 'batch', 'jobs/finalizers'),
    PODS_OF_WORKLOADS,
    EVENTS,
  ],
  'kube-apiserver-serving-clustertrustbundle-publisher': [
    named('kubernetes.io/kube-apiserver-serving', rule('attest', CERTIFICATES, 'signers')),
    rule('create delete list update watch', CERTIFICATES, 'clustertrustbundles'),
    EVENTS,
  ],
  'legacy-service-account-token-cleaner': [
    named('kube-apiserver-legacy-service-account-token-tracking', rule('get', '', 'configmaps')),
    rule('delete patch', '', 'secrets'),
  ],
  'namespace-controller': [
    rule(`delete ${READ}`, '', 'namespaces'),
    rule('update', '', 'namespaces/finalize namespaces/status'),
    rule(`delete deletecollection ${READ}`, '*', '*'),
  ],
  'node-controller': [
    rule(`delete patch ${READ_UPDATE}`, '', 'nodes'),
    rule('patch update', '', 'nodes/status'),
    rule('patch update', '', 'pods/status'),
    rule(`delete ${READ}`, '', 'pods'),
    EVENTS,
  ],
  'persistent-volume-binder': [
    rule(`create delete ${READ_UPDATE}`, '', 'persistentvolumes'),
    rule('update', '', 'persistentvolumes/status'),
    rule(READ_UPDATE, '', 'persistentvolumeclaims'),
    rule('update', '', 'persistentvolumeclaims/status'),
    rule(`create delete ${READ}`, '', 'pods'),
    rule(READ, STORAGE, 'storageclasses'),
    rule('list watch', '', 'nodes'),
    EVENTS,
    rule('watch', '', 'events'),
    onlyWith('RevisedVolumeRoles', rule('get', '', 'services'), false),
  ],
  'pod-garbage-collector': [
    rule('delete list watch', '', 'pods'),
    rule(READ, '', 'nodes'),
    rule('patch', '', 'pods/status'),
  ],
  podcertificaterequestcleaner: [rule(`delete ${READ}`, CERTIFICATES, 'podcertificaterequests')],
  'pv-protection-controller': [rule(READ_UPDATE, '', 'persistentvolumes'), EVENTS],
  'pvc-protection-controller': [
    rule(READ_UPDATE, '', 'persistentvolumeclaims'),
    onlyWith('RevisedVolumeRoles', rule('update', '', 'persistentvolumeclaims/status')),
    rule(READ, '', 'pods'),
    EVENTS,
  ],
  'replicaset-controller': [
    inGroups(APPS, rule(READ_UPDATE, '', 'replicasets')),
    inGroups(APPS, rule('update', '', 'replicasets/status')),
    inGroups(APPS, rule('update', '', 'replicasets/finalizers')),
    PODS_OF_WORKLOADS,
    EVENTS,
  ],
  'replication-controller': [
    rule(READ_UPDATE, '', 'replicationcontrollers'),
    rule('update', '', 'replicationcontrollers/status'),
    rule('update', '', 'replicationcontrollers/finalizers'),
    PODS_OF_WORKLOADS,
    EVENTS,
  ],
  'resource-claim-controller': [
    rule(READ, '', 'pods'),
    rule('update', '', 'pods/finalizers'),
    rule(`create delete ${READ}`, 'resource.k8s.io', 'resourceclaims'),
    rule('patch update', 'resource.k8s.io', 'resourceclaims resourceclaims/status'),
    onlyWith(
      'DRAResourceClaimGranularStatusAuthorization',
      rule('patch update', 'resource.k8s.io', 'resourceclaims/binding'),
    ),
    rule('patch update', '', 'pods/status'),
    EVENTS,
  ],
  'resourcequota-controller': [
    rule('list watch', '*', '*'),
    rule('update', '', 'resourcequotas/status'),
    EVENTS,
  ],
  'root-ca-cert-publisher': [rule('create update', '', 'configmaps'), EVENTS],
  'route-controller': [rule('list watch', '', 'nodes'), rule('patch', '', 'nodes/status'), EVENTS],
  'selinux-warning-controller': [
    EVENTS,
    rule(READ, '', 'persistentvolumes'),
    rule(READ, '', 'persistentvolumeclaims'),
    rule(READ, '', 'pods'),
    rule(READ, STORAGE, 'csidrivers'),
  ],
  'service-account-controller': [rule('create', '', 'serviceaccounts'), EVENTS],
  'service-cidrs-controller': [
    rule(`patch ${READ_UPDATE}`, 'networking.k8s.io', 'servicecidrs'),
    rule('patch update', 'networking.k8s.io', 'servicecidrs/finalizers'),
    rule('patch update', 'networking.k8s.io', 'servicecidrs/status'),
    rule(READ, 'networking.k8s.io', 'ipaddresses'),
    EVENTS,
  ],
  'service-controller': [
    rule(READ, '', 'services'),
    rule('patch update', '', 'services/status'),
    rule('list watch', '', 'nodes'),
    EVENTS,
  ],
  'statefulset-controller': [
    rule('list watch', '', 'pods'),
    rule(READ, 'apps', 'statefulsets'),
    rule('update', 'apps', 'statefulsets/status'),
    rule('update', 'apps', 'statefulsets/finalizers'),
    rule('create delete get patch update', '', 'pods'),
    rule(`create delete patch ${READ_UPDATE}`, 'apps', 'controllerrevisions'),
    rule(`create ${READ}`, '', 'persistentvolumeclaims'),
    rule('delete update', '', 'persistentvolumeclaims'),
    rule('update', '', 'pods/finalizers'),
    EVENTS,
  ],
  'storage-version-migrator-controller': [
    rule('create list patch', '*', '*'),
    rule('get', 'apiextensions.k8s.io', 'customresourcedefinitions'),
    rule('patch', 'apiextensions.k8s.io', 'customresourcedefinitions/status'),
    rule('update', 'storagemigration.k8s.io', 'storageversionmigrations/status'),
  ],
  'ttl-after-finished-controller': [rule(`delete ${READ}`, 'batch', 'jobs'), EVENTS],
  'ttl-controller': [rule('list patch update watch', '', 'nodes'), EVENTS],
  'validatingadmissionpolicy-status-controller': [
    rule(READ, 'admissionregistration.k8s.io', 'validatingadmissionpolicies'),
    rule('get patch update', 'admissionregistration.k8s.io', 'validatingadmissionpolicies/status'),
    EVENTS,
  ],
  'volumeattributesclass-protection-controller': [
    rule(READ, '', 'persistentvolumeclaims'),
    rule(READ, '', 'persistentvolumes'),
    rule(READ_UPDATE, STORAGE, 'volumeattributesclasses'),
    EVENTS,
  ],
};
