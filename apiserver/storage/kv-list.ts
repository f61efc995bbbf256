/**
 * LIST straight from the store (K5, K11 to K13): pages over `Kv.list`, all at one revision. A page
 * of the API is cut after `limit` matching items; with a selector the reads go on until it is full.
 */
import { startNow, type Work } from '../../base/async/scheduler';
import { keyAfter } from '../../base/encoding/bytes';
import {
  isStoreError,
  type KeyRange,
  type KeyValue,
  type ListOptions,
  type ListResult,
  type Revision,
} from '../../store/index';
import { expired, isApiError, resourceVersionTooLarge } from '../machinery/status';
import { flowOf, tryDecodePair, type KvResource } from './kv-resource';
import { resourceLabels } from './metrics';
import { continueAfter, decodeContinueToken, type ContinuePosition } from './continue-token';
import { continueExpired, LIST_TOO_OLD, toApiError, translated } from './errors';
import type { Decoded, EncodedObject } from './object-codec';
import { isInScope, narrowedScope, pointPath, scopePrefix } from './object-key';
import { NO_REVISION, resourceVersionOf, revisionOf } from './resource-version';
import type { ListRequest, StoredList } from './storage';

/**
 * The pairs per read, whose response arrives in one turn of the event loop. A filtered page reads
 * as many whatever its limit, because each read may wait for its replica (K11).
 */
const PAGE_SIZE = 500;

/** A list request translated for the store. */
interface Plan {
  readonly range: KeyRange;
  /** {@link NO_REVISION}: the newest. */
  readonly revision: Revision;
  readonly isSerializable: boolean;
  readonly position: ContinuePosition | undefined;
}

/** Serves a list from the store. */
export async function listFromStore(
  resource: KvResource,
  request: ListRequest,
): Promise<StoredList> {
  const plan = planOf(resource, request);
  try {
    const path = pointPath(request.scope, resource.isNamespaced);
    if (path !== undefined && plan.position === undefined) {
      return await readPoint(resource, request, plan, path);
    }
    return await readPages(resource, request, plan);
  } catch (error) {
    throw await listError(resource, plan, error);
  }
}

function planOf(resource: KvResource, request: ListRequest): Plan {
  const { freshness, scope, predicate, continueToken } = request;
  const narrowed = narrowedScope(scope, predicate);
  if (continueToken !== undefined) {
    const position = decodeContinueToken(continueToken);
    const start = position.start.startsWith('/') ? position.start.slice(1) : position.start;
    const range = resource.keys.rangeOf(narrowed, scopePrefix(scope) + start);
    const revision = Math.max(position.revision, NO_REVISION) as Revision;
    return { range, revision, isSerializable: false, position };
  }
  return {
    range: resource.keys.rangeOf(narrowed),
    revision: freshness.kind === 'exact' ? revisionOf(freshness.resourceVersion) : NO_REVISION,
    isSerializable: freshness.kind === 'any',
    position: undefined,
  };
}

async function readPoint(
  resource: KvResource,
  request: ListRequest,
  plan: Plan,
  path: string,
): Promise<StoredList> {
  const { revision, keyValue } = await resource.kv.get(
    resource.keys.keyOf(path),
    readOptions(request, plan, plan.revision),
  );
  checkNotOlder(request, revision);
  const taken: Taken = { items: [], omitted: [] };
  if (keyValue !== undefined) take(resource, request, keyValue, taken);
  resource.metrics?.storeLists.increment(resourceLabels(resource.resource));
  const at = plan.revision === NO_REVISION ? revision : plan.revision;
  const resourceVersion = resourceVersionOf(at);
  return { resourceVersion, ...taken, continueToken: undefined, remainingItemCount: undefined };
}

function readOptions(request: ListRequest, plan: Plan, revision: Revision): ListOptions {
  return {
    ...(revision === NO_REVISION ? {} : { revision }),
    ...(plan.isSerializable ? { serializable: true } : {}),
    ...(request.signal === undefined ? {} : { signal: request.signal }),
  };
}

/** The selected objects, and the paths of the undecodable values that were left out. */
interface Taken {
  readonly items: EncodedObject[];
  readonly omitted: string[];
}

/** What was read for one page of the API. */
interface PageRead extends Taken {
  readonly fetched: number;
  /** The revision of all reads. */
  readonly revision: Revision;
  /** The number of keys from the list's start on, if it was requested. */
  readonly count: number | undefined;
  readonly hasMore: boolean;
}

async function readPages(
  resource: KvResource,
  request: ListRequest,
  plan: Plan,
): Promise<StoredList> {
  const { limit, predicate } = request;
  const flow = flowOf(resource, request);
  const taken: Taken = { items: [], omitted: [] };
  let { revision } = plan;
  let start = plan.range.start;
  const pageSize = limit > 0 && predicate.isEverything ? Math.min(limit, PAGE_SIZE) : PAGE_SIZE;
  let count: number | undefined;
  let fetched = 0;
  for (;;) {
    const withCount = fetched === 0 && limit > 0 && predicate.isEverything;
    const options = { ...readOptions(request, plan, revision), limit: pageSize, withCount };
    const page = await resource.kv.list({ start, end: plan.range.end }, options);
    if (fetched === 0) {
      checkNotOlder(request, page.revision);
      count = page.count;
      if (revision === NO_REVISION) revision = page.revision;
    }
    fetched += page.keyValues.length;
    const isCut = await startNow(
      flow,
      takeMatching(resource, request, page, taken),
      request.signal,
    );
    const last = page.keyValues.at(-1);
    if (isCut || !page.more || last === undefined) {
      const hasMore = isCut || page.more;
      return answer(resource, request, { ...taken, fetched, revision, count, hasMore });
    }
    if (limit > 0 && taken.items.length >= limit) {
      return answer(resource, request, { ...taken, fetched, revision, count, hasMore: true });
    }
    start = keyAfter(last.key);
  }
}

/** Adds the page's matching items; true if the limit was reached with pairs of the page left. */
function* takeMatching(
  resource: KvResource,
  request: ListRequest,
  page: ListResult,
  taken: Taken,
): Work<boolean> {
  for (const pair of page.keyValues) {
    if (request.limit > 0 && taken.items.length >= request.limit) return true;
    take(resource, request, pair, taken);
    yield;
  }
  return false;
}

function take(resource: KvResource, request: ListRequest, pair: KeyValue, taken: Taken): void {
  const item = tryDecodePair(resource, pair);
  if (!isApiError(item)) {
    if (isSelected(request, item)) taken.items.push(item.encoded);
    return;
  }
  const path = resource.keys.pathOf(pair.key);
  if (!isInScope(path, request.scope)) return;
  if (request.omitsUndecodable !== true) throw item;
  taken.omitted.push(path);
}

/** Whether an object is in the scope of a list or watch, and satisfies its predicate. */
export function isSelected(
  { scope, predicate }: Pick<ListRequest, 'scope' | 'predicate'>,
  { encoded, parsed }: Decoded,
): boolean {
  if (!isInScope(encoded.path, scope)) return false;
  return predicate.isEverything || predicate.matches(parsed);
}

function answer(resource: KvResource, request: ListRequest, read: PageRead): StoredList {
  const { items, omitted, fetched, revision, count, hasMore } = read;
  const { metrics, resource: name } = resource;
  const labels = resourceLabels(name);
  metrics?.storeLists.increment(labels);
  metrics?.storeFetched.increment(labels, fetched);
  metrics?.storeEvaluated.increment(labels, fetched);
  metrics?.storeReturned.increment(labels, items.length);
  const last = items.at(-1);
  const isPage = hasMore && last !== undefined && request.limit > 0;
  return {
    resourceVersion: resourceVersionOf(revision),
    items,
    omitted,
    continueToken: isPage
      ? continueAfter(revision, last.path, scopePrefix(request.scope))
      : undefined,
    remainingItemCount:
      isPage && request.predicate.isEverything && count !== undefined
        ? count - items.length
        : undefined,
  };
}

function checkNotOlder(request: ListRequest, current: Revision): void {
  const { freshness } = request;
  if (request.continueToken !== undefined || freshness.kind !== 'notOlderThan') return;
  if (revisionOf(freshness.resourceVersion) <= current) return;
  throw resourceVersionTooLarge(freshness.resourceVersion, resourceVersionOf(current));
}

async function listError(resource: KvResource, plan: Plan, error: unknown): Promise<unknown> {
  if (!isStoreError(error)) return error;
  if (error.code === 'STORE_COMPACTED') {
    const { position } = plan;
    if (position === undefined) return expired(LIST_TOO_OLD);
    return continueExpired(position);
  }
  if (error.code === 'STORE_FUTURE_REVISION') {
    const current = await translated(resource.kv.currentRevision());
    return resourceVersionTooLarge(String(plan.revision), resourceVersionOf(current));
  }
  return toApiError(error);
}
