/**
 * The read-only routes behind the inspection page. This file imports only types, so that browser
 * code can share it. docs/kubernetes/inspect.md is the manual.
 *
 * `keelson ui` prints `http://127.0.0.1:PORT/#token=TOKEN`. It serves `/`, `/app.js` and `/app.css`
 * without a token, and `GET /keelson/v1/ROUTE` with `Authorization: Bearer TOKEN`. Its CSP allows
 * same-origin scripts, styles and fetches and `data:` images; nothing inline.
 */
import type { FindingPage } from '../finding-contract';
import type { ClusterReport } from './cluster-contract';
import type { ContainerLog, LogQuery } from './log-contract';
import type { StoreRoutes, UiTarget } from './store-contract';

export type * from './cluster-contract';
export type { Cell, StoreReport, UiTarget } from './store-contract';
export type { Finding, FindingPage } from '../finding-contract';

/** Each route's query parameters and response. An unknown parameter is a 400. */
export interface InspectionRoutes extends StoreRoutes {
  /** Served by `keelson ui` itself, also while the API server is down. */
  session: { query: object; response: UiTarget };
  /** JSON lines, until the client or the server leaves. */
  changes: { query: ChangesQuery; response: ChangeLine };
  history: { query: HistoryQuery; response: ObjectHistory };
  /** Read by `keelson ui` and `keelson history`, not by the page. */
  authors: { query: { revisions: string }; response: AuthorPage };
  compare: { query: CompareQuery; response: ObjectPair };
  tree: { query: TreeQuery; response: TreePage };
  object: { query: ObjectQuery; response: ObjectDetail };
  log: { query: LogQuery; response: ContainerLog };
  requests: { query: RequestsQuery; response: RequestPage };
  watches: { query: SubjectQuery; response: { readonly items: readonly WatchStatus[] } };
  cluster: { query: ServerQuery; response: ClusterReport };
  /** A 404 on a durable server without fault injection. */
  findings: { query: FindingsQuery; response: FindingPage };
}

/**
 * The body of a failure, or the last line of a failed stream. From `keelson ui`, 401 means a wrong
 * token and 502 an unreachable API server.
 */
export interface FailureStatus {
  readonly kind: 'Status';
  readonly code: number;
  readonly message: string;
}

/** Requests, watches and write statistics are kept per API server. */
export interface ServerQuery {
  /** Read by `keelson ui` only; the first server by default. */
  readonly server?: string;
}

/** Selects findings. */
export interface FindingsQuery extends ServerQuery {
  readonly workloads?: boolean;
  /** How long to wait for idle controllers before workloads are judged. */
  readonly settleMs?: number;
}

/** An object in the version in which it is stored, with its `managedFields`. */
export type InspectedObject = Readonly<Record<string, unknown>>;

/** Identifies an object. */
export interface ObjectRef {
  /** The plural with its group, as the queries accept it: `pods`, `deployments.apps`. */
  readonly resource: string;
  readonly kind: string;
  /** Empty for cluster scope. */
  readonly namespace: string;
  readonly name: string;
}

/** Selects one object. */
export interface ObjectQuery {
  /** A plural, singular, short name or kind, optionally with its group. */
  readonly resource: string;
  /** `default` if absent or empty; ignored for cluster scope. */
  readonly namespace?: string;
  readonly name: string;
  /** Returns the values of a Secret. */
  readonly reveal?: boolean;
}

/**
 * Two states of an object, each absent if it did not exist. A Secret's values read `***`, or
 * `*** (before)` and `*** (after)` where the two differ. So never diff across pairs: use `compare`.
 */
export interface ObjectPair {
  readonly previous?: InspectedObject | undefined;
  readonly object?: InspectedObject | undefined;
  readonly masked: boolean;
  /** Why both states are missing: undecodable, or too large for a stream (`compare` has those). */
  readonly problem?: string | undefined;
}

/** One write. Several changes may share a revision. */
export interface Change extends ObjectRef, ObjectPair {
  /** `BASELINE` occurs only in a history: the oldest retained state, with no `previous`. */
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BASELINE';
  readonly revision: number;
  /** Inferred from `managedFields`; absent if they do not tell, as for a deletion. */
  readonly manager?: FieldManager | undefined;
  /** Known for the last 10,000 revisions, if the API server that served them still runs. */
  readonly author?: Author | undefined;
  /** Set on the `MODIFIED` change that marked the object for deletion. */
  readonly terminating?: true | undefined;
  /** Set if the stream has left out both states. */
  readonly tooLarge?: true | undefined;
  /** Since 1970: when it was written or seen live, else from the object's timestamps. */
  readonly timeMs?: number | undefined;
  /** A unified diff of the YAML, without `managedFields` and `resourceVersion`. */
  readonly diff?: string;
}

/** The request that made a change. */
export type Author = Pick<RequestSubject, 'user' | 'userAgent' | 'verb' | 'subresource'>;

/** The writes among `revisions`, separated by commas, that this API server has served. */
export interface AuthorPage {
  /** The uid of the namespace kube-system. In another cluster, a revision is another write. */
  readonly cluster: string;
  readonly items: readonly Pick<Change, 'revision' | 'author' | 'timeMs'>[];
}

/** The identity of a `managedFields` entry. */
export interface FieldManager {
  readonly name: string;
  /** `Apply` or `Update`. */
  readonly operation: string;
  readonly subresource: string;
}

/** Filters the change stream. Secrets are always masked in it. */
export interface ChangesQuery {
  /** Names as in {@link ObjectQuery}; repeat the parameter for a list. */
  readonly resource?: string | readonly string[];
  /** Resources to leave out, such as `leases`, which controllers renew constantly. */
  readonly exclude?: string | readonly string[];
  readonly namespace?: string;
  /** Matches if the previous or the new object does. */
  readonly labelSelector?: string;
  /** Resumes after the `revision` of the last `PROGRESS` line. */
  readonly after?: number;
  /** Without `after`, starts with up to this many past changes: 100 by default, 200 at most. */
  readonly recent?: number;
}

/** The stream has up to four batches a second, oldest first: `SKIPPED`?, changes, `PROGRESS`. */
export type ChangeLine = Change | SkippedLine | ProgressLine;

/** A gap in the stream. */
export interface SkippedLine {
  readonly type: 'SKIPPED';
  /** `overflow`: too many changes for the reader. `expired`: the position is too old. */
  readonly reason: 'overflow' | 'expired';
  /** The matching changes that were dropped; unknown for `expired`. */
  readonly count?: number;
}

/** Ends each batch, also an empty first one, and repeats every 5 s on an idle stream. */
export interface ProgressLine {
  readonly type: 'PROGRESS';
  readonly revision: number;
}

/** Selects a page of an object's history. */
export interface HistoryQuery extends ObjectQuery {
  /** Only revisions below this one. */
  readonly before?: number;
  /** The newest 100 by default; fewer if they are large. */
  readonly limit?: number;
  /** Adds {@link Change.diff}. */
  readonly diff?: boolean;
}

/** The retained revisions of a name, across deletion and re-creation. Empty for an unknown name. */
export interface ObjectHistory extends ObjectRef {
  /** Oldest first. */
  readonly items: readonly Change[];
  /** Set if there may be older revisions: pass it as `before`. */
  readonly next?: number | undefined;
  /** Changes up to this revision are gone; 0 if the store was never compacted. */
  readonly compactRevision: number;
}

/** The states at two store revisions; 410 if one is compacted. For a change, `from` is `to - 1`. */
export interface CompareQuery extends ObjectQuery {
  readonly from: number;
  readonly to: number;
}

/** Selects a level of the tree: the resources, a resource's namespaces, or objects. */
export interface TreeQuery {
  readonly resource?: string;
  readonly namespace?: string;
  /** Only children whose name contains this text. */
  readonly search?: string;
  /** The `next` of the previous page. */
  readonly after?: string;
  /** Selects the page on which the child of this name is, or would be. */
  readonly around?: string;
  /** 200 by default, 1,000 at most. */
  readonly limit?: number;
}

/** A resource, namespace or object. The fields of levels below it are empty. */
export interface TreeNode extends ObjectRef {
  readonly type: 'resource' | 'namespace' | 'object';
  /** The store key or key prefix, such as `/registry/pods/default`. */
  readonly key: string;
  readonly count: number;
  /** The size as JSON. */
  readonly bytes: number;
}

/** The children of a node, in key order. The root also lists resources without objects. */
export interface TreePage {
  readonly key: string;
  /** The number of all matching children, not only those on this page. */
  readonly count: number;
  readonly bytes: number;
  readonly items: readonly TreeNode[];
  readonly next?: string | undefined;
  /** The names of the children just before and after this page, for `around`. */
  readonly neighbours: Readonly<Partial<Record<'previous' | 'next', string>>>;
  /** For a search at the root. */
  readonly objects?: NameMatches;
}

/** The objects of all resources whose name contains a text. */
export interface NameMatches {
  readonly total: number;
  /** Up to 50, whole names first. A recently deleted object has a `count` of 0. */
  readonly items: readonly TreeNode[];
}

/** An existing object and its relations. A deleted one is a 404, but has a history. */
export interface ObjectDetail extends ObjectRef {
  readonly key: string;
  readonly revision: number;
  readonly bytes: number;
  readonly object: InspectedObject;
  readonly masked: boolean;
  readonly owners: readonly Owner[];
  /** The first 100 of `dependentCount` objects that name it as an owner. */
  readonly dependents: readonly Dependent[];
  readonly dependentCount: number;
  /** Set while it is terminating. */
  readonly deletionTimestamp?: string | undefined;
  /** What its deletion waits for, or would wait for. */
  readonly blockers: readonly Blocker[];
  /** The newest 20 of `eventCount` Events about it, each with the time when it last occurred. */
  readonly events: readonly {
    readonly timeMs?: number | undefined;
    readonly event: InspectedObject;
  }[];
  readonly eventCount: number;
}

/** An object that names another as its owner. */
export interface Dependent extends ObjectRef {
  /** Set for a Pod. */
  readonly phase?: string;
}

/** An owner reference. `resource` is empty if the kind is not stored here. */
export interface Owner extends ObjectRef {
  readonly controller: boolean;
  /** `missing` also if the name now has another uid. */
  readonly state: 'exists' | 'terminating' | 'missing' | 'unknown';
}

/** One reason why a deletion does not complete. */
export interface Blocker {
  readonly type: 'finalizer' | 'dependents' | 'content' | 'gracePeriod';
  /** A sentence for display. */
  readonly message: string;
  /** The first few objects in question. */
  readonly objects: readonly ObjectRef[];
}

/** Filters requests and watches, as described under "Matching" in docs/kubernetes/faults.md. */
export interface SubjectQuery extends ServerQuery {
  readonly verb?: string;
  readonly resource?: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly user?: string;
  readonly userAgent?: string;
}

/** Selects a part of the request log. */
export interface RequestsQuery extends SubjectQuery {
  readonly status?: number;
  readonly failure?: FailureClass;
  readonly after?: number;
  /** Only the newest. */
  readonly limit?: number;
}

/** A request's client and target. Fields that do not apply are empty. */
export interface RequestSubject {
  /** After impersonation; empty if authentication failed. */
  readonly user: string;
  readonly userAgent: string;
  readonly verb: string;
  readonly path: string;
  readonly group: string;
  readonly resource: string;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
}

/** What rejected a request. */
export type FailureClass =
  'injected' | 'authentication' | 'rbac' | 'webhook' | 'admission' | 'validation' | 'other';

/** Why a request failed. */
export interface Failure {
  readonly failure: FailureClass;
  /** The `reason` of the Status, for example `NotFound`. */
  readonly reason: string;
  readonly message: string;
}

/** A completed request. The fields of {@link Failure} are present if it failed. */
export interface LoggedRequest extends RequestSubject, Partial<Failure> {
  /** Increases by one per entry, and is never reused by this server process. */
  readonly id: number;
  /** When the response started, in milliseconds since 1970. */
  readonly timeMs: number;
  /** Until the response started. */
  readonly latencyMs: number;
  /** The HTTP status code; 0 if a fault reset the connection. */
  readonly status: number;
  /** As the query asked for it. */
  readonly resourceVersion?: string | undefined;
  readonly servedFrom?: 'cache' | 'store' | undefined;
  /** The revision of the last change that the request stored; absent if it changed nothing. */
  readonly revision?: number | undefined;
  /** Set if its body was read and names a resourceVersion, so that it can meet a conflict. */
  readonly conditional?: true | undefined;
  /** The authenticated user, if that impersonated `user`. */
  readonly impersonator?: string | undefined;
  /** The ids of the faults that fired on it. */
  readonly faults?: readonly string[] | undefined;
}

/** A part of the log, oldest first. */
export interface RequestPage {
  readonly items: readonly LoggedRequest[];
  /** Differs for each server process. A cursor has a meaning only in its own log. */
  readonly log: string;
  /** Pass this as `after` to get only newer entries. */
  readonly cursor: number;
  /** How many of the entries asked for have been overwritten. */
  readonly dropped: number;
}

/** An open watch as the routes report it. */
export interface WatchStatus extends RequestSubject {
  readonly id: number;
  readonly remoteAddress: string;
  /** In milliseconds since 1970. */
  readonly openedMs: number;
  readonly labelSelector: string;
  readonly fieldSelector: string;
  /** As the query asked for it. */
  readonly resourceVersion: string;
  /** The resourceVersion of the last event or bookmark; empty before the first. */
  readonly lastSentResourceVersion: string;
  readonly eventsSent: number;
  /** False while a slow client or a fault holds events back. */
  readonly caughtUp: boolean;
  /** Store revisions since the oldest undelivered event, including it; 0 if caught up. */
  readonly lagRevisions: number;
  readonly faults: readonly string[];
}
