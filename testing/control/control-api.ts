/** The fault and observation methods of a `startKeelson()` instance. */
import type {
  FailureClass,
  Finding,
  FindingPage,
  LoggedRequest,
  ObjectHistory,
  ObjectQuery,
  RbacObject,
  RequestMatch,
  WatchStatus,
} from '../../apiserver/control';
import type { ControlCalls, Query } from '../../admin/api/client';
import { fetchHistory } from '../../admin/api/history';
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  isRecord,
  rejectExtra,
  STRING,
  type Rule,
} from '../../base/arguments/check-fields';
import type { ClusterTime } from './clock';
import { faultsOf, type Faults } from './faults';
import { nodesOf, podsOf, type Nodes, type Pods } from './pod-rules';
import { queryOf } from './query';
import { waitForOn, type WaitFor } from './wait-for';

/** Selects entries of the request log. */
export interface RequestFilter extends RequestMatch {
  readonly status?: number;
  readonly failure?: FailureClass;
  /** Only entries newer than the one with this id. */
  readonly after?: number;
  /** Only this many of the newest. */
  readonly limit?: number;
}

export interface MinimalRolesOptions {
  /** The name of the roles and bindings; `<user>-minimal` by default. */
  readonly name?: string;
  /** One ClusterRole, instead of a Role in each namespace. */
  readonly clusterWide?: boolean;
  /** Also cover the requests that RBAC denied. */
  readonly includeDenied?: boolean;
  /** Cover everything since the start, instead of since the last reset. */
  readonly acrossResets?: boolean;
}

export interface FindingsOptions {
  /** Cover everything since the start, instead of since the last reset. */
  readonly acrossResets?: boolean;
  /** How long a terminating object may stay unchanged; 3000 by default. */
  readonly finalizerMs?: number;
  /** Also, and first, the simulated workloads that are not Ready or would fail on a cluster. */
  readonly workloads?: boolean;
  /** Also, and last, what would differ on a cluster for the containers that ran. */
  readonly differences?: boolean;
}

/** See docs/kubernetes/faults.md. No fault affects these calls, and the request log omits them. */
export interface ControlApi {
  /** Injects faults into API requests and watches. */
  readonly faults: Faults;
  /** Makes simulated Pods crash, hang or fail to start. */
  readonly pods: Pods;
  /** Makes a simulated Node fail or recover. */
  readonly nodes: Nodes;
  /** Reads and advances an in-memory server's time. */
  readonly clock: ClusterTime;
  /** Waits until an object, or a list of objects, meets a condition. */
  readonly waitFor: WaitFor;
  /** The matching ones of the last 5000 requests since the last reset, oldest first. */
  requests(filter?: RequestFilter): Promise<LoggedRequest[]>;
  /** The watches that clients have open. */
  watches(match?: RequestMatch): Promise<WatchStatus[]>;
  /** Likely bugs of clients, such as hot loops. See docs/kubernetes/findings.md. */
  findings(options?: FindingsOptions): Promise<Finding[]>;
  /** The smallest roles that cover what a user did, each followed by its binding. */
  minimalRoles(user: string, options?: MinimalRolesOptions): Promise<RbacObject[]>;
  /** Every retained revision of an object, oldest first, with field manager and diff. */
  history(object: ObjectQuery): Promise<ObjectHistory>;
  /** Serves the inspection page until `stop()`, also at a breakpoint, and returns its link. */
  ui(): Promise<string>;
}

const WHOLE_MS: Rule = {
  expected: 'a whole number of milliseconds',
  accepts: (value) => Number.isSafeInteger(value) && Number(value) >= 0,
};

const MINIMAL_ROLES_RULES = {
  name: STRING,
  clusterWide: BOOLEAN,
  includeDenied: BOOLEAN,
  acrossResets: BOOLEAN,
};

/** Implements what every server has. `checkRunning` throws if the server was stopped. */
export function controlApi(
  client: ControlCalls,
  checkRunning: (method: string) => void,
  startUi: () => Promise<string>,
  peers: readonly ControlCalls[] = [],
): Omit<ControlApi, 'clock'> {
  const clientFor = (method: string): ControlCalls => {
    checkRunning(method);
    return client;
  };
  const items = async <Item>(method: string, path: string, query: Query): Promise<Item[]> =>
    (await clientFor(method).call<{ items: Item[] }>('GET', path, { query })).items;
  return {
    faults: faultsOf(clientFor),
    pods: podsOf(clientFor),
    nodes: nodesOf(clientFor),
    waitFor: waitForOn(clientFor),
    requests: async (filter) => items('requests', 'requests', queryOf('requests', filter)),
    watches: async (match) => items('watches', 'watches', queryOf('watches', match)),
    findings: async (given = {}) => {
      const options = checkFields('findings', given, {
        acrossResets: BOOLEAN,
        finalizerMs: WHOLE_MS,
        workloads: BOOLEAN,
        differences: BOOLEAN,
      });
      const { workloads = false, differences = false, ...rest } = options;
      const query = { ...rest, ...((workloads || differences) && { workloads: true }) };
      const page = await clientFor('findings').call<FindingPage>('GET', 'findings', { query });
      return [
        ...(workloads ? (page.workloads ?? []) : []),
        ...page.items,
        ...(differences ? (page.differences ?? []) : []),
      ];
    },
    minimalRoles: async (user, given = {}) => {
      checkArgument('minimalRoles', 'user', user, STRING);
      const options = checkFields('minimalRoles', given, MINIMAL_ROLES_RULES);
      return items('minimalRoles', 'rbac', { ...options, user });
    },
    history: async (object) => {
      if (!isRecord(object)) throw new TypeError('history: expected { resource, namespace, name }');
      return fetchHistory(clientFor('history'), { query: queryOf('history', object) }, peers);
    },
    ui: async (...extra: unknown[]) => {
      checkRunning('ui');
      rejectExtra('ui', extra, 'It always serves on a free loopback port.');
      return startUi();
    },
  };
}
