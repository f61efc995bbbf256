/** Filters, accumulates and describes requests and watches. */
import type {
  FailureClass,
  LoggedRequest,
  RequestPage,
  RequestSubject,
  WatchStatus,
} from '../../apiserver/control/inspection/contract';
import { appendToFeed, EMPTY_FEED, type Feed } from './feed';
import { qualifiedName } from './format';
import type { Route } from './route';

/** What rejected a request, for display. */
export const FAILURE_LABELS: Readonly<Record<FailureClass, string>> = {
  rbac: 'RBAC',
  authentication: 'Authentication',
  webhook: 'Webhook',
  admission: 'Admission',
  validation: 'Validation',
  injected: 'Injected fault',
  other: 'Other failure',
};

/** The matching requests so far. */
export interface RequestLog {
  readonly feed: Feed<LoggedRequest>;
  /** The server's log, and the position in it. */
  readonly log: string;
  readonly cursor: number;
  /** The requests that the server overwrote between two polls. */
  readonly skipped: number;
}

/** Filters on arrival, so that heavy traffic does not evict the few requests of interest. */
export function appendRequests(
  log: RequestLog | undefined,
  page: RequestPage,
  { search, outcome }: Pick<Route, 'search' | 'outcome'>,
): RequestLog {
  const batch = page.items
    .filter((request) => hasOutcome(request, outcome))
    .filter((request) => matchesSearch(request, search))
    .map((item) => ({ item, size: JSON.stringify(item).length }));
  return {
    feed: appendToFeed(log?.feed ?? EMPTY_FEED, batch),
    log: page.log,
    cursor: page.cursor,
    skipped: log === undefined ? 0 : log.skipped + page.dropped,
  };
}

/** The matching watches, those that are behind first. */
export function selectWatches(watches: readonly WatchStatus[], search: string): WatchStatus[] {
  return watches
    .filter((watch) => matchesSearch(watch, search))
    .sort((a, b) => Number(a.caughtUp) - Number(b.caughtUp) || a.id - b.id);
}

/** As the inspection routes name it: `deployments.apps`. */
export function resourceOf({ resource, group }: RequestSubject): string {
  return group === '' ? resource : `${resource}.${group}`;
}

/** `deployments.apps/status shop/web`, or the path if it is not a resource request. */
export function targetOf(subject: RequestSubject): string {
  if (subject.resource === '') return subject.path;
  const resource = [resourceOf(subject), subject.subresource].filter(Boolean).join('/');
  const { name } = subject;
  // A request for a Namespace has its name in both fields.
  const namespace = resourceOf(subject) === 'namespaces' ? '' : subject.namespace;
  if (name !== '') return `${resource} ${qualifiedName({ namespace, name })}`;
  return namespace === '' ? resource : `${resource} in ${namespace}`;
}

function hasOutcome({ failure }: LoggedRequest, outcome: string): boolean {
  if (outcome === 'failed') return failure !== undefined;
  return outcome === '' || outcome === failure;
}

/** Every word must occur, and none that is prefixed with `-`. */
function matchesSearch(subject: RequestSubject & Partial<LoggedRequest>, search: string): boolean {
  const { user, userAgent, verb, status, reason, message } = subject;
  const fields = [user, userAgent, verb, targetOf(subject), status, reason, message];
  const text = fields.join(' ').toLowerCase();
  const words = search.toLowerCase().split(/\s+/);
  return words.every((word) =>
    /^-./.test(word) ? !text.includes(word.slice(1)) : text.includes(word),
  );
}
