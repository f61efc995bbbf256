/** Default Roles and RoleBindings in the system namespaces (K73). */
import { onlyWith } from '../../features';
import type { KubernetesObject } from '../../machinery/object';
import { EVENTS, named, READ, role, roleBinding, rule, systemAccount, user } from './objects';

const SYSTEM = 'kube-system';
const PUBLIC = 'kube-public';
const SIGNER = 'system:controller:bootstrap-signer';
const AUTHENTICATION_READER = 'extension-apiserver-authentication-reader';
const MANAGER = 'system:kube-controller-manager';
const SCHEDULER = 'system:kube-scheduler';

function leaderLocking(component: string): KubernetesObject {
  return role(SYSTEM, `system::leader-locking-${component}`, [
    onlyWith('LeaseOnlyLeaderRoles', rule('watch', '', 'configmaps'), false),
    onlyWith('LeaseOnlyLeaderRoles', named(component, rule('get update', '', 'configmaps')), false),
    rule(`create ${READ} update`, 'coordination.k8s.io', 'leases'),
    rule(`create ${READ} update`, 'coordination.k8s.io', 'leasecandidates'),
  ]);
}

function leaderLockingBinding(component: string, ...others: readonly string[]): KubernetesObject {
  const subjects = [user(`system:${component}`), ...[component, ...others].map(systemAccount)];
  return roleBinding(SYSTEM, { name: `system::leader-locking-${component}` }, subjects);
}

function controllerBinding(namespace: string, controller: string): KubernetesObject {
  const name = `system:controller:${controller}`;
  return roleBinding(namespace, { name }, [systemAccount(controller)]);
}

/** The default Roles of `kube-system` and `kube-public`. */
export const BOOTSTRAP_ROLES: readonly KubernetesObject[] = [
  role(SYSTEM, AUTHENTICATION_READER, [
    named('extension-apiserver-authentication', rule(READ, '', 'configmaps')),
  ]),
  role(SYSTEM, SIGNER, [rule(READ, '', 'secrets')]),
  role(SYSTEM, 'system:controller:cloud-provider', [rule(`create ${READ}`, '', 'configmaps')]),
  role(SYSTEM, 'system:controller:token-cleaner', [rule(`delete ${READ}`, '', 'secrets'), EVENTS]),
  leaderLocking('kube-controller-manager'),
  leaderLocking('kube-scheduler'),
  role(PUBLIC, SIGNER, [
    rule(READ, '', 'configmaps'),
    named('cluster-info', rule('update', '', 'configmaps')),
    EVENTS,
  ]),
];

/** The RoleBindings of the default Roles. */
export const BOOTSTRAP_ROLE_BINDINGS: readonly KubernetesObject[] = [
  roleBinding(SYSTEM, { name: `system::${AUTHENTICATION_READER}`, role: AUTHENTICATION_READER }, [
    user(MANAGER),
    user(SCHEDULER),
  ]),
  leaderLockingBinding('kube-controller-manager', 'leader-election-controller'),
  leaderLockingBinding('kube-scheduler'),
  controllerBinding(SYSTEM, 'bootstrap-signer'),
  controllerBinding(SYSTEM, 'cloud-provider'),
  controllerBinding(SYSTEM, 'token-cleaner'),
  controllerBinding(PUBLIC, 'bootstrap-signer'),
];
