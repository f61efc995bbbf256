/** The response of the route `cluster`. */

/** The store's members and this API server's writes. Needs no quorum; poll it once a second. */
export interface ClusterReport {
  /** `memory` has no members. */
  readonly storage: 'keelson' | 'etcd' | 'memory';
  readonly timeMs: number;
  readonly members: readonly Member[];
  /** The changes of term that polls of this route noticed, within the span of `writes`. */
  readonly elections: readonly Election[];
  /** A sample per completed second, for up to five minutes, oldest first. */
  readonly writes: readonly WriteSample[];
}

/** A member of the store. */
export type Member = { readonly name: string; readonly address: string } & (
  | {
      readonly reachable: true;
      /** `leader`, `follower`, `preCandidate`, `candidate`, `learner` or `rebuilding`. */
      readonly role: string;
      readonly term: number;
      readonly commitIndex: number;
      readonly appliedIndex: number;
      readonly revision: number;
      readonly databaseBytes: number;
      readonly hasLeader?: boolean;
      readonly alarms?: readonly ('noSpace' | 'corrupt')[];
    }
  | {
      readonly reachable: false;
      readonly reason: string;
      /** The member has missed this poll, but a longer wait for it has not ended yet. */
      readonly slow?: true;
    }
);

/** A new leader. */
export interface Election {
  readonly timeMs: number;
  readonly term: number;
  readonly leader: string;
}

/** The write requests that ended in one second, including those of keelson's controllers. */
export interface WriteSample {
  readonly timeMs: number;
  readonly succeeded: number;
  /** With a 5xx status. */
  readonly failed: number;
  /** Null without a write. */
  readonly latencyMeanMs: number | null;
  readonly latencyMaxMs: number | null;
}
