/** ClusterRoles of the cluster's own components (K73): nodes, scheduler, proxies, add-ons. */
import { onlyWith } from '../../features';
import type { KubernetesObject } from '../../machinery/object';
import { clusterRole, EVENTS, inGroups, named, READ, rule, WRITE } from './objects';

const AUTHENTICATION = rule('create', 'authentication.k8s.io', 'tokenreviews');
const AUTHORIZATION = rule('create', 'authorization.k8s.io', 'subjectaccessreviews');
const CERTIFICATES = 'certificates.k8s.io';
const READ_UPDATE = `${READ} patch update`;
const DRA = 'DynamicResourceAllocation';
const SIGNER = 'kubernetes.io/';

const node = clusterRole('system:node', [
  AUTHENTICATION,
  rule('create', 'authorization.k8s.io', 'localsubjectaccessreviews subjectaccessreviews'),
  rule(READ, '', 'services'),
  rule(`create ${READ}`, '', 'nodes'),
  rule('patch update', '', 'nodes/status'),
  rule('patch update', '', 'nodes'),
  onlyWith('EventsGroupInRoles', rule('create patch update', '', 'events'), false),
  onlyWith('EventsGroupInRoles', EVENTS),
  rule(READ, '', 'pods'),
  rule('create delete', '', 'pods'),
  rule('patch update', '', 'pods/status'),
  rule('create', '', 'pods/eviction'),
  rule(READ, '', 'configmaps secrets'),
  rule('get', '', 'persistentvolumeclaims persistentvolumes'),
  rule('get', '', 'endpoints'),
  rule(`create ${READ}`, CERTIFICATES, 'certificatesigningrequests'),
  rule('create delete get patch update', 'coordination.k8s.io', 'leases'),
  rule('get', 'storage.k8s.io', 'volumeattachments'),
  rule('create', '', 'serviceaccounts/token'),
  rule('get patch update', '', 'persistentvolumeclaims/status'),
  rule(READ, 'storage.k8s.io', 'csidrivers'),
  rule('create delete get patch update', 'storage.k8s.io', 'csinodes'),
  rule(READ, 'node.k8s.io', 'runtimeclasses'),
  onlyWith(DRA, rule('get', 'resource.k8s.io', 'resourceclaims')),
  onlyWith(DRA, rule('deletecollection', 'resource.k8s.io', 'resourceslices')),
  onlyWith('KubeletServiceAccountTokenForCredentialProviders', rule('get', '', 'serviceaccounts')),
  onlyWith('ClusterTrustBundle', rule(READ, CERTIFICATES, 'clustertrustbundles')),
  onlyWith('PodCertificateRequest', rule(`create ${READ}`, CERTIFICATES, 'podcertificaterequests')),
]);

const scheduler = clusterRole('system:kube-scheduler', [
  EVENTS,
  rule('create', 'coordination.k8s.io', 'leases'),
  named('kube-scheduler', rule(`${READ} update`, 'coordination.k8s.io', 'leases')),
  rule(`${READ} ${WRITE}`, 'coordination.k8s.io', 'leasecandidates'),
  rule(READ, '', 'nodes'),
  rule(`delete ${READ}`, '', 'pods'),
  rule('create', '', 'bindings pods/binding'),
  rule('patch update', '', 'pods/status'),
  rule(READ, '', 'replicationcontrollers services'),
  inGroups(['apps', 'extensions'], rule(READ, '', 'replicasets')),
  rule(READ, 'apps', 'statefulsets'),
  rule(READ, 'policy', 'poddisruptionbudgets'),
  rule(READ, '', 'persistentvolumeclaims persistentvolumes'),
  AUTHENTICATION,
  AUTHORIZATION,
  rule(READ, 'storage.k8s.io', 'csinodes'),
  rule(READ, 'storage.k8s.io', 'volumeattachments'),
  rule(READ, '', 'namespaces'),
  rule(READ, 'storage.k8s.io', 'csidrivers'),
  rule(READ, 'storage.k8s.io', 'csistoragecapacities'),
  onlyWith(DRA, rule(READ, 'resource.k8s.io', 'deviceclasses')),
  onlyWith(DRA, rule(READ_UPDATE, 'resource.k8s.io', 'resourceclaims')),
  onlyWith(DRA, rule(READ_UPDATE, 'resource.k8s.io', 'resourceclaims/status')),
  onlyWith(
    'DRAResourceClaimGranularStatusAuthorization',
    rule('patch update', 'resource.k8s.io', 'resourceclaims/binding'),
  ),
  onlyWith(DRA, rule('update', '', 'pods/finalizers')),
  onlyWith(DRA, rule(READ, 'resource.k8s.io', 'resourceslices')),
  onlyWith('DRADeviceTaintRules', rule(READ, 'resource.k8s.io', 'devicetaintrules')),
  onlyWith('DRAExtendedResource', rule('create delete', 'resource.k8s.io', 'resourceclaims')),
]);

const controllerManager = clusterRole('system:kube-controller-manager', [
  EVENTS,
  rule('create', 'coordination.k8s.io', 'leases'),
  named('kube-controller-manager', rule('get update', 'coordination.k8s.io', 'leases')),
  rule('create', '', 'secrets serviceaccounts'),
  rule('delete', '', 'secrets'),
  rule('get', '', 'configmaps namespaces secrets serviceaccounts'),
  rule('update', '', 'secrets serviceaccounts'),
  AUTHENTICATION,
  AUTHORIZATION,
  rule('list watch', '*', '*'),
  rule('create', '', 'serviceaccounts/token'),
]);

/** May approve certificates of one signer. */
function approver(role: string, signer: string): KubernetesObject {
  const approve = rule('approve', CERTIFICATES, 'signers');
  return clusterRole(`system:certificates.k8s.io:${role}-approver`, [
    named(`${SIGNER}${signer}`, approve),
  ]);
}

/** A role whose holders get their node certificates approved automatically. */
function automaticApproval(kind: string): KubernetesObject {
  return clusterRole(`system:certificates.k8s.io:certificatesigningrequests:${kind}`, [
    rule('create', CERTIFICATES, `certificatesigningrequests/${kind}`),
  ]);
}

export const COMPONENT_ROLES: readonly KubernetesObject[] = [
  node,
  scheduler,
  controllerManager,
  clusterRole('system:node-proxier', [
    rule('list watch', '', 'endpoints services'),
    rule(READ, '', 'nodes'),
    onlyWith('ProxierEventsAfterCidrs', EVENTS, false),
    onlyWith('MultiCIDRServiceAllocator', rule('list watch', 'networking.k8s.io', 'servicecidrs')),
    onlyWith('ProxierEventsAfterCidrs', EVENTS),
    rule('list watch', 'discovery.k8s.io', 'endpointslices'),
  ]),
  clusterRole('system:node-problem-detector', [
    rule('get', '', 'nodes'),
    rule('patch', '', 'nodes/status'),
    EVENTS,
  ]),
  clusterRole('system:node-bootstrapper', [
    rule(`create ${READ}`, CERTIFICATES, 'certificatesigningrequests'),
  ]),
  clusterRole('system:kubelet-api-admin', [
    rule(READ, '', 'nodes'),
    rule('proxy', '', 'nodes'),
    rule('*', '', 'nodes/log nodes/metrics nodes/proxy nodes/stats'),
    onlyWith('KubeletFineGrainedAuthz', rule('*', '', 'nodes/configz nodes/healthz nodes/pods')),
  ]),
  clusterRole('system:auth-delegator', [AUTHENTICATION, AUTHORIZATION]),
  clusterRole('system:kube-aggregator', [rule(READ, '', 'endpoints services')]),
  clusterRole('system:kube-dns', [rule('list watch', '', 'endpoints services')]),
  clusterRole('system:heapster', [
    rule(READ, '', 'events namespaces nodes pods'),
    rule(READ, 'extensions', 'deployments'),
  ]),
  clusterRole('system:persistent-volume-provisioner', [
    rule(`create delete ${READ}`, '', 'persistentvolumes'),
    rule(`${READ} update`, '', 'persistentvolumeclaims'),
    rule(READ, 'storage.k8s.io', 'storageclasses'),
    rule('watch', '', 'events'),
    EVENTS,
  ]),
  clusterRole('system:volume-scheduler', [
    rule(READ_UPDATE, '', 'persistentvolumes'),
    rule(READ, 'storage.k8s.io', 'storageclasses'),
    rule(READ_UPDATE, '', 'persistentvolumeclaims'),
  ]),
  automaticApproval('nodeclient'),
  automaticApproval('selfnodeclient'),
  approver('legacy-unknown', 'legacy-unknown'),
  approver('kubelet-serving', 'kubelet-serving'),
  approver('kube-apiserver-client', 'kube-apiserver-client'),
  approver('kube-apiserver-client-kubelet', 'kube-apiserver-client-kubelet'),
];
