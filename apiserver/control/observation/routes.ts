/** The routes that report what clients did. */
import { startNow } from '../../../base/async/scheduler';
import { utf8 } from '../../../base/encoding/bytes';
import { translated } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import type { RequestPage } from '../inspection/contract';
import { MATCH_FIELDS, parseMatch, type Matcher } from '../match';
import { booleanQuery, choiceQuery, integerQuery, requiredQuery } from '../query';
import type { ResourceSources } from '../resource-names';
import type { ControlRequest, ControlRoute } from '../route';
import { FAILURE_CLASSES } from './failure';
import { minimalRoles } from './minimal-roles';
import type { PermissionUsage } from './permission-usage';
import type { RequestLog } from './request-log';
import type { TrackedWatch } from './tracked-watch';

/** `GET requests`. */
export function requestsRoute(
  logs: Readonly<Record<'clients' | 'controllers', RequestLog>>,
  sources: ResourceSources,
): ControlRoute {
  return {
    method: 'GET',
    path: 'requests',
    query: [...MATCH_FIELDS, 'status', 'failure', 'after', 'limit'],
    handle: async (request): Promise<RequestPage> => {
      const { query, flow } = request;
      const matcher = await matcherOf(request, sources);
      const status = integerQuery(query, 'status');
      const failure = choiceQuery(query, 'failure', FAILURE_CLASSES);
      const limit = integerQuery(query, 'limit') ?? Infinity;
      const log = matcher.selectsControllers ? logs.controllers : logs.clients;
      const page = await startNow(flow, log.read(integerQuery(query, 'after')));
      const items = page.items
        .filter((entry) => matcher.matches(entry))
        .filter((entry) => status === undefined || entry.status === status)
        .filter((entry) => failure === undefined || entry.failure === failure);
      const excess = Math.max(0, items.length - limit);
      return { ...page, items: items.slice(excess), dropped: page.dropped + excess };
    },
  };
}

/** `GET watches`. */
export function watchesRoute(
  watches: ReadonlySet<TrackedWatch>,
  sources: ControlDependencies,
): ControlRoute {
  return {
    method: 'GET',
    path: 'watches',
    query: MATCH_FIELDS,
    handle: async (request) => {
      const matcher = await matcherOf(request, sources);
      const matching = [...watches].filter(({ subject }) => matcher.matches(subject));
      // A serializable read of any key tells the revision, also without a quorum.
      const probe = matching.every(({ isCaughtUp }) => isCaughtUp)
        ? undefined
        : await translated(sources.kv.get(utf8('/'), { serializable: true }));
      return { items: matching.map((watch) => watch.status(probe?.revision)) };
    },
  };
}

/** `GET undecodable`: the stored objects that cannot be read (K81), now or after a restart. */
export function undecodableRoute({ storages, encryption }: ControlDependencies): ControlRoute {
  return {
    method: 'GET',
    path: 'undecodable',
    handle: () => {
      const warning = encryption?.warning;
      return {
        items: storages.undecodable(),
        ...(warning !== undefined && { keyWarning: warning }),
      };
    },
  };
}

/** `GET rbac`: a List that `kubectl apply` accepts. */
export function rbacRoute(usage: PermissionUsage): ControlRoute {
  return {
    method: 'GET',
    path: 'rbac',
    query: ['user', 'name', 'clusterWide', 'includeDenied', 'acrossResets'],
    handle: ({ query }) => {
      const user = requiredQuery(query, 'user');
      const used = usage.permissionsOf({
        user,
        includeDenied: booleanQuery(query, 'includeDenied'),
        acrossResets: booleanQuery(query, 'acrossResets'),
      });
      // The suffix keeps a user named `admin` or `view` from replacing a default role.
      const name = query.get('name') ?? `${user.replace(/[^\w.-]+/g, '-')}-minimal`;
      const clusterWide = booleanQuery(query, 'clusterWide');
      const items = minimalRoles(used, { user, name, clusterWide });
      return { apiVersion: 'v1', kind: 'List', items };
    },
  };
}

function matcherOf({ query, signal }: ControlRequest, sources: ResourceSources): Promise<Matcher> {
  const given = MATCH_FIELDS.filter((field) => query.has(field));
  const match = Object.fromEntries(given.map((field) => [field, query.getAll(field)]));
  return parseMatch(sources, match, signal);
}
