/**
 * User-facing ClusterRoles (K73). `admin`, `edit` and `view` each aggregate the roles that carry
 * their label, so an operator can add its own kinds by labelling a role.
 */
import { onlyWith } from '../../features';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { aggregatedRole, clusterRole, inGroups, paths, READ, rule, WRITE } from './objects';

const AGGREGATE = 'rbac.authorization.k8s.io/aggregate-to-';
const TO_ADMIN = `${AGGREGATE}admin`;
const TO_EDIT = `${AGGREGATE}edit`;
const TO_VIEW = `${AGGREGATE}view`;

/** Writable resources of `extensions`, the workloads' group before `apps`. Roles still name it. */
const OLD_WORKLOADS =
  'daemonsets deployments deployments/scale ingresses networkpolicies replicasets ' +
  'replicasets/scale replicationcontrollers/scale';

const CLAIMS = 'resourceclaims resourceclaimtemplates';
const ACCESS_TO_PODS = 'pods/attach pods/exec pods/portforward pods/proxy';

/** The rules for some resources of the core group, and for Events. */
function withEvents(verbs: string, resources: string): readonly JsonObject[] {
  return [
    onlyWith('EventsGroupInRoles', rule(verbs, '', `events ${resources}`), false),
    onlyWith('EventsGroupInRoles', rule(verbs, '', resources)),
    onlyWith('EventsGroupInRoles', inGroups(['', 'events.k8s.io'], rule(verbs, '', 'events'))),
  ];
}

/** Permissions to manage RBAC, which `admin` has beyond `edit`. */
const toAdmin = clusterRole(
  'system:aggregate-to-admin',
  [
    rule('create', 'authorization.k8s.io', 'localsubjectaccessreviews'),
    rule(`${READ} ${WRITE}`, 'rbac.authorization.k8s.io', 'rolebindings roles'),
  ],
  { [TO_ADMIN]: 'true' },
);

const toEdit = clusterRole(
  'system:aggregate-to-edit',
  [
    // Reading these amounts to acting as the pod, so `view` excludes them.
    rule(READ, '', `${ACCESS_TO_PODS} secrets services/proxy`),
    rule('impersonate', '', 'serviceaccounts'),
    rule(WRITE, '', `pods ${ACCESS_TO_PODS}`),
    rule('create', '', 'pods/eviction'),
    ...withEvents(
      WRITE,
      'configmaps persistentvolumeclaims replicationcontrollers ' +
        'replicationcontrollers/scale secrets serviceaccounts services services/proxy',
    ),
    rule('create', '', 'serviceaccounts/token'),
    rule(
      WRITE,
      'apps',
      'daemonsets deployments deployments/rollback deployments/scale replicasets ' +
        'replicasets/scale statefulsets statefulsets/scale',
    ),
    rule(WRITE, 'autoscaling', 'horizontalpodautoscalers'),
    rule(WRITE, 'batch', 'cronjobs jobs'),
    rule(WRITE, 'extensions', `${OLD_WORKLOADS} deployments/rollback`),
    rule(WRITE, 'policy', 'poddisruptionbudgets'),
    rule(WRITE, 'networking.k8s.io', 'ingresses networkpolicies'),
    rule(`${READ} ${WRITE}`, 'coordination.k8s.io', 'leases'),
    onlyWith('DynamicResourceAllocation', rule(WRITE, 'resource.k8s.io', CLAIMS)),
  ],
  { [TO_EDIT]: 'true' },
);

const toView = clusterRole(
  'system:aggregate-to-view',
  [
    rule(
      READ,
      '',
      'configmaps endpoints persistentvolumeclaims persistentvolumeclaims/status pods ' +
        'replicationcontrollers replicationcontrollers/scale serviceaccounts services ' +
        'services/status',
    ),
    ...withEvents(
      READ,
      'bindings limitranges namespaces/status pods/log pods/status ' +
        'replicationcontrollers/status resourcequotas resourcequotas/status',
    ),
    // Within a namespace this is the namespace itself.
    rule(READ, '', 'namespaces'),
    rule(READ, 'discovery.k8s.io', 'endpointslices'),
    rule(
      READ,
      'apps',
      'controllerrevisions daemonsets daemonsets/status deployments deployments/scale ' +
        'deployments/status replicasets replicasets/scale replicasets/status statefulsets ' +
        'statefulsets/scale statefulsets/status',
    ),
    rule(READ, 'autoscaling', 'horizontalpodautoscalers horizontalpodautoscalers/status'),
    rule(READ, 'batch', 'cronjobs cronjobs/status jobs jobs/status'),
    rule(
      READ,
      'extensions',
      `${OLD_WORKLOADS} daemonsets/status deployments/status ingresses/status replicasets/status`,
    ),
    rule(READ, 'policy', 'poddisruptionbudgets poddisruptionbudgets/status'),
    rule(READ, 'networking.k8s.io', 'ingresses ingresses/status networkpolicies'),
    onlyWith(
      'DynamicResourceAllocation',
      rule(READ, 'resource.k8s.io', `${CLAIMS} resourceclaims/status`),
    ),
  ],
  { [TO_VIEW]: 'true' },
);

const HEALTH = '/healthz /livez /readyz';
const MONITORED = `${HEALTH} /healthz/* /livez/* /metrics /metrics/slis /readyz/*`;

/** The roles for users and their tools. */
export const USER_ROLES: readonly KubernetesObject[] = [
  clusterRole('cluster-admin', [rule('*', '*', '*'), { verbs: ['*'], nonResourceURLs: ['*'] }]),
  aggregatedRole('admin', TO_ADMIN),
  aggregatedRole('edit', TO_EDIT, { [TO_ADMIN]: 'true' }),
  aggregatedRole('view', TO_VIEW, { [TO_EDIT]: 'true' }),
  toAdmin,
  toEdit,
  toView,
  clusterRole('system:discovery', [
    paths(`/api /api/* /apis /apis/* ${HEALTH} /openapi /openapi/* /version /version/`),
  ]),
  clusterRole('system:public-info-viewer', [paths(`${HEALTH} /version /version/`)]),
  clusterRole('system:monitoring', [
    onlyWith('SingleMonitoringRule', paths(MONITORED), false),
    onlyWith('SingleMonitoringRule', paths(`${MONITORED} /flagz /statusz`)),
    onlyWith('MonitoringOfKubelets', rule('get', '', 'nodes/metrics')),
    onlyWith('ComponentFlagz', onlyWith('SingleMonitoringRule', paths('/flagz'), false)),
    onlyWith('ComponentStatusz', onlyWith('SingleMonitoringRule', paths('/statusz'), false)),
  ]),
  clusterRole('system:basic-user', [
    rule('create', 'authorization.k8s.io', 'selfsubjectaccessreviews selfsubjectrulesreviews'),
    rule('create', 'authentication.k8s.io', 'selfsubjectreviews'),
  ]),
  onlyWith(
    'ClusterTrustBundle',
    clusterRole('system:cluster-trust-bundle-discovery', [
      rule(READ, 'certificates.k8s.io', 'clustertrustbundles'),
    ]),
  ),
  clusterRole('system:service-account-issuer-discovery', [
    paths(
      '/.well-known/openid-configuration /.well-known/openid-configuration/ ' +
        '/openid/v1/jwks /openid/v1/jwks/',
    ),
  ]),
];
