/**
 * User-facing ClusterRoles (K73). `admin`, `edit` and `view` each aggregate the roles that carry
 * their label, so an operator can add its own kinds by labelling a role.
 */
import { onlyWith } from '../../features';
import type { KubernetesObject } from '../../machinery/object';
import { aggregatedRole, clusterRole, paths, READ, rule, WRITE } from './objects';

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
    rule(
      WRITE,
      '',
      'configmaps events persistentvolumeclaims replicationcontrollers ' +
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
    rule(
      READ,
      '',
      'bindings events limitranges namespaces/status pods/log pods/status ' +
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
    paths(`${HEALTH} /healthz/* /livez/* /metrics /metrics/slis /readyz/*`),
    onlyWith('MonitoringOfKubelets', rule('get', '', 'nodes/metrics')),
    onlyWith('ComponentFlagz', paths('/flagz')),
    onlyWith('ComponentStatusz', paths('/statusz')),
  ]),
  clusterRole('system:basic-user', [
    rule('create', 'authorization.k8s.io', 'selfsubjectaccessreviews selfsubjectrulesreviews'),
    rule('create', 'authentication.k8s.io', 'selfsubjectreviews'),
  ]),
  clusterRole('system:service-account-issuer-discovery', [
    paths(
      '/.well-known/openid-configuration /.well-known/openid-configuration/ ' +
        '/openid/v1/jwks /openid/v1/jwks/',
    ),
  ]),
];
