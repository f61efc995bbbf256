/**
 * A likely bug of a client or workload, as the routes report it. See docs/kubernetes/findings.md.
 */

/** What can be found in the requests of clients. */
export const CLIENT_KINDS = [
  'hot-loop',
  'fight',
  'conflict-storm',
  'relist-storm',
  'stuck-finalizer',
  'rbac-denied',
  'broken-migration',
  'retry-without-pause',
  'compacted-watch-repeated',
] as const;

/**
 * What can be found in the state of simulated workloads. A caller gets these only if it asks: a
 * test may crash a Pod on purpose, and then assert that its operator has no findings.
 */
export const WORKLOAD_KINDS = [
  'not-ready',
  'missing-reference',
  'service-without-pods',
  'unknown-port',
  'missing-backend',
  'single-node-volume',
  'blocked-drain',
] as const;

/**
 * What would differ on a cluster for the containers that ran. Almost every Pod has a limit that is
 * not enforced, so these fail a test only if it names them.
 */
export const DIFFERENCE_KINDS = ['false-pass', 'limitation'] as const;

export type ClientKind = (typeof CLIENT_KINDS)[number];
export type WorkloadKind = (typeof WORKLOAD_KINDS)[number];
export type FindingKind = ClientKind | WorkloadKind | (typeof DIFFERENCE_KINDS)[number];

/** A program that sends requests. A field that is not known is empty. */
export interface FindingClient {
  readonly user: string;
  readonly userAgent: string;
  /** The field manager of its writes. */
  readonly manager: string;
}

/** An object, or with an empty name a collection. */
export interface FindingTarget {
  /** The plural with its group: `pods`, `deployments.apps`. Empty for a URL, which is the name. */
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

/** One client's behaviour towards one object, or one fault of a workload. */
export interface Finding extends FindingTarget {
  readonly kind: FindingKind;
  /** One sentence that names the client, the object and the field. */
  readonly message: string;
  /** What to do about it, for some kinds. Empty if that is not known. */
  readonly remedy?: string;
  /** Two for a fight, none for a workload, otherwise one. */
  readonly clients: readonly FindingClient[];
  /** The field involved, such as `status.conditions[type=Ready].lastTransitionTime`, or empty. */
  readonly field: string;
  /** How many requests showed it. */
  readonly count: number;
  /** When it was last seen, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The last few requests, never with a value of a Secret, or the last output of a process. */
  readonly evidence: readonly string[];
}

/** The response of `GET findings`. */
export interface FindingPage {
  readonly items: readonly Finding[];
  /** Only with `workloads=true`. What is not Ready comes first. */
  readonly workloads?: readonly Finding[];
  /** Only with `workloads=true`, and if there are any. False passes come first. */
  readonly differences?: readonly Finding[];
  /** The kinds of which there were more findings than the server keeps. */
  readonly truncated: readonly FindingKind[];
}

/** How many findings of each kind are kept. */
export const FINDINGS_PER_KIND_MAX = 100;

/** The `action` of an Event about a check that a cluster would have made, and that was skipped. */
export const SKIP_CHECK = 'SkipCheck';
