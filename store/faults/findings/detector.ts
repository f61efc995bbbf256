/** What a detector of the store's findings is told. */
import type { WatchEvent } from '../../kv';
import type { StoreFinding, StoreOperation } from '../contract';
import type { SeenCall, SeenFailure, SeenResult } from '../sighting';
import type { Span } from './keys';
import type { Step } from '../steps';

/** A request. It holds the client's values, so a detector keeps only parts of it. */
export interface SeenRequest {
  readonly id: number;
  readonly client: string;
  readonly operation: StoreOperation;
  readonly call: SeenCall;
  readonly writeId: string | undefined;
  /** The steps of all branches. */
  readonly steps: readonly Step[];
  readonly timeMs: number;
  /** The last change that was seen before it. */
  readonly revision: number;
}

/** With neither a result nor a failure, the member died. */
export interface SeenResponse {
  readonly request: SeenRequest;
  readonly result: SeenResult | undefined;
  readonly failure: SeenFailure | undefined;
  /** A fault has kept it back, so its client may have given up. */
  readonly wasHeld: boolean;
  /** The steps that ran, or without a result those that may have. */
  readonly steps: readonly Step[];
  readonly timeMs: number;
}

/** A watch from its request to its end. The same object is passed each time. */
export interface SeenWatch {
  readonly id: number;
  readonly client: string;
  readonly span: Span;
  /** As requested: 0 is from now. */
  readonly startRevision: number;
  readonly requestMs: number;
  /** The last revision that it does not deliver; undefined until it is open. */
  after: number | undefined;
  /** The client may have got everything up to this revision. */
  sent: number;
}

/** One revision. */
export interface Change {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
  readonly timeMs: number;
}

/** A change, and the write that made it. */
export interface Commit extends Change {
  readonly response: SeenResponse;
  /** Whether a comparison led to the write of a key. */
  readonly isConditional: (key: string) => boolean;
}

/** Follows the sightings. It runs no timer, and bounds its tables. */
export interface Detector {
  onRequest?(request: SeenRequest): void;
  onResponse?(response: SeenResponse): void;
  onWatchOpened?(watch: SeenWatch, timeMs: number): void;
  /** Also for a watch that never opened. */
  onWatchEnded?(watch: SeenWatch, failure: SeenFailure | undefined, timeMs: number): void;
  /** In the order of revisions. */
  onChange?(change: Change): void;
  onChangesLost?(): void;
  /** After the change and the response. */
  onCommit?(commit: Commit): void;
  /** Judges all that was seen, so later facts can withdraw a finding. */
  findings?(): StoreFinding[];
}

/** Whether the client cannot know if its request took effect. */
export function isUnknown({ result, failure }: SeenResponse): boolean {
  return failure === undefined ? result === undefined : failure.outcome === 'unknown';
}
