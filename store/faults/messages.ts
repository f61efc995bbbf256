/**
 * What a member and the hub tell each other, in order. The member numbers its requests. It asks
 * twice for each, before the store sees it and before the client sees the response.
 */
import type { StoreErrorCode } from '../errors';
import type { Revision } from '../kv';
import type { SeenCall, SeenFailure, SeenResult } from './sighting';

/** A request has arrived. */
export interface Arrival {
  readonly kind: 'request';
  readonly id: number;
  readonly client: string;
  readonly call: SeenCall;
  /** What the member has applied. */
  readonly revision: Revision;
  readonly writeId?: string | undefined;
  /** An earlier attempt may have been applied. */
  readonly isRepeat?: boolean | undefined;
}

/** The store has served or failed a request. */
export interface Served {
  readonly kind: 'served';
  readonly id: number;
  readonly result?: SeenResult;
  readonly failure?: SeenFailure;
}

/** From a member to the hub. */
export type MemberMessage =
  | Arrival
  | Served
  /** Asks only for a verdict, so that a request that is not seen keeps its place. */
  | { readonly kind: 'pass'; readonly id: number }
  | { readonly kind: 'watch-sent'; readonly id: number; readonly revision: Revision }
  | { readonly kind: 'watch-end'; readonly id: number; readonly failure?: SeenFailure }
  /** A watch has obeyed an order. `next` is the first revision that it has not sent. */
  | { readonly kind: 'watch-done'; readonly id: number; readonly next: Revision };

/** Lets a request go on, or fails it. */
export interface Verdict {
  readonly kind: 'verdict';
  readonly id: number;
  readonly failure?: { readonly code: StoreErrorCode; readonly faultId: string };
  /** A fault has fired, so the member must first learn what has happened meanwhile. */
  readonly catchesUp?: boolean;
  /** The id of a fault that drops the request if its client no longer waits. */
  readonly dropper?: string;
}

/** Changes an open watch. Each pause needs its own `resume`. */
export interface WatchOrder {
  readonly kind: 'pause' | 'resume' | 'close';
  readonly id: number;
}

/** From the hub to a member. */
export type HubMessage = Verdict | WatchOrder;

/** The hub's end of the way to one member. */
export interface MemberPort {
  receive(message: MemberMessage): void;
  /** The member has ended. */
  close(): void;
}
