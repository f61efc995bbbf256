/** A likely bug of a client, as the routes report it. docs/findings.md is the manual. */

/** What can be found. */
export const FINDING_KINDS = [
  'hot-loop',
  'fight',
  'conflict-storm',
  'relist-storm',
  'stuck-finalizer',
  'rbac-denied',
] as const;

export type FindingKind = (typeof FINDING_KINDS)[number];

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

/** One client's behaviour towards one object. */
export interface Finding extends FindingTarget {
  readonly kind: FindingKind;
  /** One sentence that names the client, the object and the field. */
  readonly message: string;
  /** Two for a fight, otherwise one. */
  readonly clients: readonly FindingClient[];
  /** Such as `status.conditions[type=Ready].lastTransitionTime`; empty if none is involved. */
  readonly field: string;
  /** How many requests showed it. */
  readonly count: number;
  /** When it was last seen, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The last few requests, a line each. Never a value of a Secret. */
  readonly evidence: readonly string[];
}

/** The response of `GET findings`. */
export interface FindingPage {
  readonly items: readonly Finding[];
  /** The kinds of which there were more findings than the server keeps. */
  readonly truncated: readonly FindingKind[];
}
