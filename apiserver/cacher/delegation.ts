/**
 * Decides whether the cache or the store serves a read: the tables of K5 and K21 as pure functions.
 * The cache serves whatever it can. The store serves revisions older than the cache's history, and
 * bounded reads while the cache is not ready. Kubernetes reads a single object's current state from
 * the store (K5); here the cache serves it, equally fresh at a third of the cost.
 */
import type { Freshness, ListRequest } from '../storage/index';

/** Where a list is served from. */
export type ListDecision =
  /** From the cache as it is; the limit is ignored. */
  | { readonly kind: 'cacheAny' }
  /** From the cache, once it holds the present revision of the store (K7). */
  | { readonly kind: 'cacheConsistent' }
  /** From the cache, once it has reached N (K8). */
  | { readonly kind: 'cacheNotOlderThan'; readonly resourceVersion: string }
  /** The state at exactly N, from the cache if its history reaches back (K22). */
  | { readonly kind: 'cacheExact'; readonly resourceVersion: string }
  | { readonly kind: 'store' }
  /** 429: the cache is not ready (K21). */
  | { readonly kind: 'refuse' };

/** The inputs of the decision. A `continueRevision` of -1 means the newest (K12). */
export interface ListFacts {
  readonly freshness: Freshness;
  readonly hasLimit: boolean;
  readonly hasSelector: boolean;
  /** Narrowed to one name. */
  readonly isPoint: boolean;
  readonly continueRevision: number | undefined;
  readonly isReady: boolean;
}

/** Extracts the inputs of {@link decideList} from a request. */
export function listFacts(
  request: ListRequest,
  known: { readonly continueRevision: number | undefined; readonly isReady: boolean },
): ListFacts {
  return {
    freshness: request.freshness,
    hasLimit: request.limit > 0,
    hasSelector: !request.predicate.isEverything,
    isPoint: request.scope.name !== undefined || request.predicate.name !== undefined,
    ...known,
  };
}

/** Decides where a list is served from (K5, K21). */
export function decideList(facts: ListFacts): ListDecision {
  const { freshness, isReady, isPoint, continueRevision } = facts;
  if (!isReady) {
    const isBounded = isPoint || (facts.hasLimit && !facts.hasSelector);
    return isBounded ? { kind: 'store' } : { kind: 'refuse' };
  }
  if (continueRevision !== undefined) {
    if (continueRevision < 0) return { kind: 'cacheConsistent' };
    return { kind: 'cacheExact', resourceVersion: String(continueRevision) };
  }
  switch (freshness.kind) {
    case 'consistent':
      return { kind: 'cacheConsistent' };
    case 'any':
      return { kind: 'cacheAny' };
    case 'notOlderThan':
      return { kind: 'cacheNotOlderThan', resourceVersion: freshness.resourceVersion };
    case 'exact':
      if (isPoint) return { kind: 'store' };
      return { kind: 'cacheExact', resourceVersion: freshness.resourceVersion };
  }
}

/** Decides where a get is served from (K5, K21). */
export function decideGet(
  freshness: Freshness,
  isReady: boolean,
): 'store' | 'cacheAny' | 'cacheConsistent' | 'cacheNotOlderThan' {
  if (!isReady) return 'store';
  switch (freshness.kind) {
    case 'consistent':
      return 'cacheConsistent';
    case 'any':
      return 'cacheAny';
    case 'notOlderThan':
      return 'cacheNotOlderThan';
    case 'exact':
      return 'store';
  }
}
