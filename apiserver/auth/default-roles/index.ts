/**
 * The roles and bindings that every cluster begins with (K73), as data. The rules are those of
 * Kubernetes (k8s: rbac/bootstrappolicy), so that components and charts find the permissions that
 * they expect. `objectsFor` selects those of a server's version.
 */
import { onlyWith, type FeatureGate } from '../../features';
import type { KubernetesObject } from '../../machinery/object';
import { WELL_KNOWN } from '../user';
import { COMPONENT_ROLES } from './component-roles';
import { CONTROLLER_RULES } from './controller-roles';
import { clusterRole, clusterRoleBinding, group, systemAccount, user } from './objects';
import { USER_ROLES } from './user-roles';

export { BOOTSTRAP_ROLE_BINDINGS, BOOTSTRAP_ROLES } from './namespaced';

const { authenticatedGroup, mastersGroup, serviceAccountsGroup, unauthenticatedGroup } = WELL_KNOWN;

const controllers = Object.entries(CONTROLLER_RULES);

const CONTROLLER_GATES: Readonly<Record<string, FeatureGate>> = {
  'device-taint-eviction-controller': 'DRADeviceTaints',
  'kube-apiserver-serving-clustertrustbundle-publisher': 'ClusterTrustBundle',
  podcertificaterequestcleaner: 'PodCertificateRequest',
  'resource-claim-controller': 'DynamicResourceAllocation',
  'selinux-warning-controller': 'SELinuxChangePolicy',
  'service-cidrs-controller': 'MultiCIDRServiceAllocator',
  'storage-version-migrator-controller': 'StorageVersionMigrator',
  'volumeattributesclass-protection-controller': 'VolumeAttributesClass',
};

function ofController(name: string, object: KubernetesObject): KubernetesObject {
  const gate = CONTROLLER_GATES[name];
  return gate === undefined ? object : onlyWith(gate, object);
}

export const BOOTSTRAP_CLUSTER_ROLES: readonly KubernetesObject[] = [
  ...USER_ROLES,
  ...COMPONENT_ROLES,
  ...controllers.map(([name, rules]) =>
    ofController(name, clusterRole(`system:controller:${name}`, rules)),
  ),
];

/** All ClusterRoleBindings; each is named after its role. */
export const BOOTSTRAP_CLUSTER_ROLE_BINDINGS: readonly KubernetesObject[] = [
  clusterRoleBinding('cluster-admin', [group(mastersGroup)]),
  clusterRoleBinding('system:monitoring', [group('system:monitoring')]),
  clusterRoleBinding('system:discovery', [group(authenticatedGroup)]),
  clusterRoleBinding('system:basic-user', [group(authenticatedGroup)]),
  clusterRoleBinding('system:public-info-viewer', [
    group(authenticatedGroup),
    group(unauthenticatedGroup),
  ]),
  clusterRoleBinding('system:service-account-issuer-discovery', [group(serviceAccountsGroup)]),
  onlyWith(
    'ClusterTrustBundle',
    clusterRoleBinding('system:cluster-trust-bundle-discovery', [group(serviceAccountsGroup)]),
  ),
  clusterRoleBinding('system:node-proxier', [user('system:kube-proxy')]),
  clusterRoleBinding('system:kube-controller-manager', [user('system:kube-controller-manager')]),
  clusterRoleBinding('system:kube-dns', [systemAccount('kube-dns')]),
  clusterRoleBinding('system:kube-scheduler', [user('system:kube-scheduler')]),
  clusterRoleBinding('system:volume-scheduler', [user('system:kube-scheduler')]),
  // No subjects, as in Kubernetes, where nodes have their own authorizer.
  clusterRoleBinding('system:node', []),
  ...controllers.map(([name]) =>
    ofController(name, clusterRoleBinding(`system:controller:${name}`, [systemAccount(name)])),
  ),
];
