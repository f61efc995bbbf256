/** What a detector of findings is told, and what it may use. CONTRIBUTING.md has the recipe. */
import type { Kv } from '../../../store/index';
import type { RequestContext } from '../findings-surface';
import type { ApiError } from '../../machinery/status';
import type { FindingList } from './finding-list';
import type { RecentCount } from './recent-count';
import type { Sighting } from './sighting';
import type { SeenWrite } from './write-effects';

/** What the detectors share until the next reset. */
export interface DetectorScope {
  readonly findings: FindingList;
  /** Recent changes by any client, which explain some repetition. */
  readonly changes: RecentCount;
}

/** A response to a client, unless it is an injected failure. */
export interface SeenResponse {
  readonly context: RequestContext;
  /** Describes the request. Computed on demand, since most responses concern no detector. */
  readonly sighting: () => Sighting;
  /** Why RBAC denied the request. */
  readonly denial: string | undefined;
  /** The 409 of a write, unless that is a dry run. */
  readonly conflict: ApiError | undefined;
}

/** A request and its status, even an injected one. A watch's 410 event is a second exchange. */
export interface SeenExchange {
  readonly sighting: () => Sighting;
  readonly verb: string;
  readonly query: URLSearchParams;
  readonly status: number;
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Finds one kind of bug. It lives until the next reset, runs no timer, and bounds its tables. It is
 * not told of writes, conflicts and watches of Leases and Events, which clients repeat by design.
 */
export interface Detector {
  onWrite?(write: SeenWrite, scope: DetectorScope): void;
  onResponse?(response: SeenResponse, scope: DetectorScope): void;
  onExchange?(exchange: SeenExchange, scope: DetectorScope): void;
  onWatchOpened?(sighting: Sighting, query: URLSearchParams, scope: DetectorScope): void;
  /** `how` is "was closed" or "failed: …". Not called if a fault hit the watch. */
  onWatchEnded?(sighting: Sighting, query: URLSearchParams, how: string): void;
  /** Reads the store before the findings are read. A reset does not call it. */
  refresh?(kv: Kv): Promise<void>;
  /** Judges the present state, at each read and reset. A later read does not repeat the result. */
  report?(findings: FindingList, nowMs: number, finalizerMs: number): void;
}
