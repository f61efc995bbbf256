/**
 * WATCH straight from the store, for a server without a watch cache, and the rule by which a
 * change of a key becomes an event for a selection (K17), which the watch cache shares.
 */
import { BoundedQueue } from '../../base/async/bounded-queue';
import { hasCode } from '../../base/error';
import type { Cancel } from '../../base/ports/clock';
import type { KeyValue, KvWatch, Revision, WatchEvent as KvEvent } from '../../store/index';
import { expired, isApiError } from '../machinery/status';
import { toApiError, translated, WATCH_TOO_OLD } from './errors';
import { isSelected, listFromStore } from './kv-list';
import { flowOf, omissionsChanged, tryDecodePair, type KvResource } from './kv-resource';
import type { Decoded } from './object-codec';
import { resourceVersionOf, revisionAfter, revisionOf } from './resource-version';
import { followedBy } from './shared-revision';
import type { StorageWatchEvent, StoredList, WatchRequest } from './storage';
import { wholeList } from './whole-list';

/** The event type for a selection, from whether the old and new states match it (K17). */
export function changeKind(
  didMatch: boolean,
  doesMatch: boolean,
): 'added' | 'modified' | 'deleted' | undefined {
  if (doesMatch) return didMatch ? 'modified' : 'added';
  return didMatch ? 'deleted' : undefined;
}

/** Interval between bookmarks (K15). */
export const BOOKMARK_PERIOD_MS = 60_000;
/** A final bookmark is sent this long before the watch times out. */
export const LAST_BOOKMARK_MS = 2_000;

/** A watch without events. With an error, its first read fails (K10). */
export function endedWatch(error?: Error): AsyncIterable<StorageWatchEvent> {
  const events = new BoundedQueue<StorageWatchEvent>({ capacity: 1 });
  events.end(error);
  return events;
}

/** The revision after which a watch delivers changes, and the objects that precede them. */
type Position = Pick<StoredList, 'resourceVersion' | 'items'>;

/** Streams events of one resource from the store. Resolves once the watch has its position. */
export function watchStore(
  resource: KvResource,
  request: WatchRequest,
): Promise<AsyncIterable<StorageWatchEvent>> {
  return positionOf(resource, request).then((at) => streamFrom(resource, request, at), endedWatch);
}

async function positionOf(resource: KvResource, request: WatchRequest): Promise<Position> {
  const { start, scope, predicate, omitsUndecodable = false, signal, flow } = request;
  switch (start.kind) {
    case 'from':
      return { resourceVersion: start.resourceVersion, items: [] };
    case 'now': {
      const revision = await translated(resource.kv.currentRevision());
      return { resourceVersion: resourceVersionOf(revision), items: [] };
    }
    case 'initialState':
      return listFromStore(resource, {
        ...wholeList(start.freshness),
        scope,
        predicate,
        omitsUndecodable,
        signal,
        flow,
      });
  }
}

async function* streamFrom(
  resource: KvResource,
  request: WatchRequest,
  { resourceVersion, items }: Position,
): AsyncGenerator<StorageWatchEvent, void, undefined> {
  const { start, scope, signal } = request;
  const after = revisionOf(resourceVersion);
  for (const object of items) yield { kind: 'added', object };
  request.afterInitialEvents?.();
  if (start.kind === 'initialState' && request.initialEventsEnd) {
    yield { kind: 'bookmark', resourceVersion, initialEventsEnd: true };
  }
  if (signal.aborted) return;
  const range = resource.keys.rangeOf(scope);
  const watch = resource.kv.watch(range, { startRevision: revisionAfter(after), signal });
  const timer = bookmarkTimer(resource, request, watch);
  try {
    yield* eventsOf(resource, request, watch, after);
  } catch (error) {
    const isGone = hasCode(error, 'STORE_COMPACTED') || hasCode(error, 'STORE_FUTURE_REVISION');
    if (isGone) throw expired(WATCH_TOO_OLD);
    throw toApiError(error);
  } finally {
    timer();
    watch.close();
  }
}

async function* eventsOf(
  resource: KvResource,
  request: WatchRequest,
  watch: KvWatch,
  after: Revision,
): AsyncGenerator<StorageWatchEvent, void, undefined> {
  const flow = flowOf(resource, request);
  for await (const batch of watch) {
    if (batch.kind === 'events') {
      // An event waits for the next of its revision only, which may fail to decode.
      let held: StorageWatchEvent | undefined;
      let heldRevision = after;
      for (const event of batch.events) {
        const { modRevision } = event.keyValue;
        if (modRevision <= after) continue;
        if (held !== undefined && modRevision > heldRevision) {
          yield held;
          held = undefined;
        }
        await flow.shortTurn();
        const seen = seenThrough(resource, request, event, modRevision);
        if (seen === undefined) continue;
        if (held !== undefined) yield followedBy(held, seen);
        held = seen;
        heldRevision = modRevision;
      }
      if (held !== undefined) yield held;
    } else if (request.bookmarks && batch.revision >= after && batch.revision > 0) {
      const resourceVersion = resourceVersionOf(batch.revision);
      yield { kind: 'bookmark', resourceVersion, initialEventsEnd: false };
    }
  }
}

/** Asks for progress when a bookmark is due; the progress comes through the stream, in order. */
function bookmarkTimer(resource: KvResource, request: WatchRequest, watch: KvWatch): Cancel {
  if (!request.bookmarks) return () => undefined;
  const { clock } = resource;
  // A failed watch reports the error in its own stream, and a missed bookmark is harmless.
  const ask = (): void => void watch.requestProgress().catch(() => undefined);
  let cancel = (): void => undefined;
  const arm = (): void => {
    cancel = clock.after(BOOKMARK_PERIOD_MS, () => {
      ask();
      arm();
    });
  };
  arm();
  const { timeoutMs } = request;
  const cancelLast =
    timeoutMs === undefined || timeoutMs <= LAST_BOOKMARK_MS
      ? () => undefined
      : clock.after(timeoutMs - LAST_BOOKMARK_MS, ask);
  return () => {
    cancel();
    cancelLast();
  };
}

function seenThrough(
  resource: KvResource,
  request: WatchRequest,
  event: KvEvent,
  revision: Revision,
): StorageWatchEvent | undefined {
  const decode = (pair: KeyValue): Decoded => {
    const decoded = tryDecodePair(resource, pair);
    if (!isApiError(decoded)) return decoded;
    throw request.omitsUndecodable === true ? omissionsChanged() : decoded;
  };
  const previous = event.previous === undefined ? undefined : decode(event.previous);
  const current = event.kind === 'delete' ? undefined : decode(event.keyValue);
  const didMatch = previous !== undefined && isSelected(request, previous);
  const doesMatch = current !== undefined && isSelected(request, current);
  const kind = changeKind(didMatch, doesMatch);
  if (kind === undefined) return undefined;
  const object = kind === 'deleted' ? previous?.encoded.withRevision(revision) : current?.encoded;
  if (object === undefined) return undefined;
  return kind === 'modified' ? { kind, object, previous: previous?.encoded } : { kind, object };
}
