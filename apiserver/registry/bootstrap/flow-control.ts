/**
 * The default priority levels and flow schemas of API Priority and Fairness (K71, K73). k8s:
 * apis/flowcontrol/bootstrap.
 */
import { onlyWith } from '../../features';
import { objectAt, withoutFields } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';

const API = 'flowcontrol.apiserver.k8s.io/v1';

/** The server restores the spec of a default object unless this is set to false. */
export const AUTO_UPDATE_ANNOTATION = 'apf.kubernetes.io/autoupdate-spec';
const annotations = { [AUTO_UPDATE_ANNOTATION]: 'true' };

/** Whether an object of either kind is one of the two whose spec is fixed. */
export function isMandatory({ metadata: { name } }: KubernetesObject): boolean {
  return name === 'exempt' || name === 'catch-all';
}

/** Compares with a default object. The shares of the exempt level are the administrator's. */
export function hasSpecOf(wanted: KubernetesObject, found: KubernetesObject): boolean {
  const [spec, other] = [wanted, found].map((each) =>
    withoutFields(objectAt(each, 'spec'), 'exempt'),
  );
  return sameJson(spec, other);
}

/** A level's number of queues, and how many of them shuffle sharding assigns to a flow. */
interface Queues {
  readonly queues: number;
  readonly handSize: number;
}

function level(name: string, spec: JsonObject): KubernetesObject {
  return {
    kind: 'PriorityLevelConfiguration',
    apiVersion: API,
    metadata: { name, annotations },
    spec,
  };
}

function limited(
  name: string,
  shares: { readonly nominalConcurrencyShares: number; readonly lendablePercent: number },
  queues?: Queues,
): KubernetesObject {
  const limitResponse =
    queues === undefined
      ? { type: 'Reject' }
      : { type: 'Queue', queuing: { ...queues, queueLengthLimit: 50 } };
  return level(name, { type: 'Limited', limited: { ...shares, limitResponse } });
}

const FEW: Queues = { queues: 16, handSize: 4 };
const SOME: Queues = { queues: 64, handSize: 6 };
const MANY: Queues = { queues: 128, handSize: 6 };

/** The PriorityLevelConfigurations that every cluster starts with. */
export const BOOTSTRAP_PRIORITY_LEVELS: readonly KubernetesObject[] = [
  level('exempt', {
    type: 'Exempt',
    exempt: { nominalConcurrencyShares: 0, lendablePercent: 0 },
  }),
  limited('catch-all', { nominalConcurrencyShares: 5, lendablePercent: 0 }),
  limited('system', { nominalConcurrencyShares: 30, lendablePercent: 33 }, SOME),
  limited('node-high', { nominalConcurrencyShares: 40, lendablePercent: 25 }, SOME),
  limited('leader-election', { nominalConcurrencyShares: 10, lendablePercent: 0 }, FEW),
  limited('workload-high', { nominalConcurrencyShares: 40, lendablePercent: 50 }, MANY),
  limited('workload-low', { nominalConcurrencyShares: 100, lendablePercent: 90 }, MANY),
  limited('global-default', { nominalConcurrencyShares: 20, lendablePercent: 50 }, MANY),
];

const groups = (...names: readonly string[]): readonly JsonObject[] =>
  names.map((name) => ({ kind: 'Group', group: { name } }));
const users = (...names: readonly string[]): readonly JsonObject[] =>
  names.map((name) => ({ kind: 'User', user: { name } }));
const accounts = (...names: readonly string[]): readonly JsonObject[] =>
  names.map((name) => ({
    kind: 'ServiceAccount',
    serviceAccount: { name, namespace: 'kube-system' },
  }));
const systemAccounts = accounts('*');
const allUsers = groups('system:unauthenticated', 'system:authenticated');

function rule(apiGroup: string, resources: readonly string[], more: JsonObject = {}): JsonObject {
  return { verbs: ['*'], apiGroups: [apiGroup], resources, namespaces: ['*'], ...more };
}

const clusterScope = { clusterScope: true };
const everything: JsonObject = {
  resourceRules: [rule('*', ['*'], clusterScope)],
  nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
};

/** The requests that a flow schema matches. Lower precedence values are tried first. */
interface Matching {
  readonly level: string;
  readonly precedence: number;
  /** Whether flows are distinguished by user or by namespace. */
  readonly by?: 'ByUser' | 'ByNamespace';
  readonly subjects: readonly JsonObject[];
  readonly rules?: JsonObject;
}

function schema(name: string, matching: Matching): KubernetesObject {
  const { by, subjects, rules = everything } = matching;
  return {
    kind: 'FlowSchema',
    apiVersion: API,
    metadata: { name, annotations },
    spec: {
      priorityLevelConfiguration: { name: matching.level },
      matchingPrecedence: matching.precedence,
      ...(by === undefined ? {} : { distinguisherMethod: { type: by } }),
      rules: [{ subjects, ...rules }],
    },
  };
}

const leases = (more: JsonObject = {}): JsonObject => rule('coordination.k8s.io', ['leases'], more);
const locking = { verbs: ['get', 'create', 'update'] };
const retired = (object: KubernetesObject): KubernetesObject =>
  onlyWith('LeaseOnlyFlowSchemas', object, false);

/** The flow schemas, in the order of their precedence. */
export const BOOTSTRAP_FLOW_SCHEMAS: readonly KubernetesObject[] = [
  schema('exempt', { level: 'exempt', precedence: 1, subjects: groups('system:masters') }),
  schema('probes', {
    level: 'exempt',
    precedence: 2,
    subjects: allUsers,
    rules: {
      nonResourceRules: [{ verbs: ['get'], nonResourceURLs: ['/healthz', '/readyz', '/livez'] }],
    },
  }),
  schema('system-leader-election', {
    level: 'leader-election',
    precedence: 100,
    by: 'ByUser',
    subjects: [
      ...users('system:kube-controller-manager', 'system:kube-scheduler'),
      ...systemAccounts,
    ],
    rules: { resourceRules: [leases(locking)] },
  }),
  retired(
    schema('endpoint-controller', {
      level: 'workload-high',
      precedence: 150,
      by: 'ByUser',
      subjects: [
        ...users('system:kube-controller-manager'),
        ...accounts('endpoint-controller', 'endpointslicemirroring-controller'),
      ],
      rules: { resourceRules: [rule('', ['endpoints'], locking)] },
    }),
  ),
  retired(
    schema('workload-leader-election', {
      level: 'leader-election',
      precedence: 200,
      by: 'ByUser',
      subjects: systemAccounts,
      rules: { resourceRules: [rule('', ['endpoints', 'configmaps'], locking), leases(locking)] },
    }),
  ),
  schema('system-node-high', {
    level: 'node-high',
    precedence: 400,
    by: 'ByUser',
    subjects: groups('system:nodes'),
    rules: { resourceRules: [rule('', ['nodes', 'nodes/status'], clusterScope), leases()] },
  }),
  schema('system-nodes', {
    level: 'system',
    precedence: 500,
    by: 'ByUser',
    subjects: groups('system:nodes'),
  }),
  ...['kube-controller-manager', 'kube-scheduler'].map((name) =>
    schema(name, {
      level: 'workload-high',
      precedence: 800,
      by: 'ByNamespace',
      subjects: users(`system:${name}`),
    }),
  ),
  schema('kube-system-service-accounts', {
    level: 'workload-high',
    precedence: 900,
    by: 'ByNamespace',
    subjects: systemAccounts,
  }),
  schema('service-accounts', {
    level: 'workload-low',
    precedence: 9000,
    by: 'ByUser',
    subjects: groups('system:serviceaccounts'),
  }),
  schema('global-default', {
    level: 'global-default',
    precedence: 9900,
    by: 'ByUser',
    subjects: allUsers,
  }),
  schema('catch-all', {
    level: 'catch-all',
    precedence: 10_000,
    by: 'ByUser',
    subjects: allUsers,
  }),
];
