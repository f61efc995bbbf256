/** Paginates lists from the watch cache, with the same pages and tokens as the store (K11, K12). */
import type { Revision } from '../../store/index';
import {
  continueAfter,
  pointPath,
  resourceVersionOf,
  scopePrefix,
  type ContinuePosition,
  type ListRequest,
  type StoredList,
} from '../storage/index';
import type { Found } from './store-snapshot';

/** The first path a page may hold; undefined for a first page. */
export function startPathOf(
  request: ListRequest,
  position: ContinuePosition | undefined,
): string | undefined {
  if (position === undefined) return undefined;
  const start = position.start.startsWith('/') ? position.start.slice(1) : position.start;
  return scopePrefix(request.scope) + start;
}

interface PageFacts {
  readonly revision: Revision;
  readonly omitted: readonly string[];
  readonly isNamespaced: boolean;
}

/** Builds one page of the state at `revision`, with its continue token and remaining count. */
export function pageOf(
  request: ListRequest,
  { objects, remaining }: Found,
  { revision, omitted, isNamespaced }: PageFacts,
): StoredList {
  const { scope, predicate } = request;
  const last = objects.at(-1);
  const hasMore =
    remaining > 0 && last !== undefined && pointPath(scope, isNamespaced) === undefined;
  return {
    resourceVersion: resourceVersionOf(revision),
    items: objects,
    omitted,
    continueToken: hasMore ? continueAfter(revision, last.path, scopePrefix(scope)) : undefined,
    remainingItemCount: hasMore && predicate.isEverything ? remaining : undefined,
  };
}
