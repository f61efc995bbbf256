/** Feeds the objects of one resource to a consumer that keeps its own copy of them. */
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { everything } from './selection-predicate';
import type { Storage } from './storage';

/** Delay before a failed watch is restarted. */
const RETRY_MS = 1_000;

/** Receives an object's current state, or undefined if it was deleted or is undecodable. */
export type ObjectSink = (path: string, object: KubernetesObject | undefined) => void;

/** One resource and where its objects go. */
interface Feed {
  readonly storage: Storage;
  readonly sink: ObjectSink;
  /** Called once the initial state has been delivered. */
  readonly filled: () => void;
}

/** Runs until the signal aborts, and relists whenever the watch ends. */
export async function followObjects(
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  feed: Feed,
  signal: AbortSignal,
): Promise<void> {
  const known = new Set<string>();
  const isStopping = (): boolean => signal.aborted;
  while (!isStopping()) {
    try {
      await feed.storage.whenReady(signal);
      await watchOnce(feed, known, signal);
    } catch (error) {
      if (isStopping()) return;
      if (isApiError(error, 'Expired')) continue;
      const { resource } = feed.storage.resource;
      logger.warn('an internal watch failed; retrying', { resource, cause: String(error) });
      await delay(clock, RETRY_MS, signal);
    }
  }
}

/** Delivers the initial state and all changes until the watch ends. `known` outlives it. */
async function watchOnce(feed: Feed, known: Set<string>, signal: AbortSignal): Promise<void> {
  const gone = new Set(known);
  const events = await feed.storage.watch({
    scope: { namespace: undefined, name: undefined },
    start: { kind: 'initialState', freshness: { kind: 'any' } },
    predicate: everything,
    bookmarks: true,
    initialEventsEnd: true,
    omitsUndecodable: true,
    signal,
  });
  for await (const event of events) {
    if (event.kind === 'bookmark') {
      if (!event.initialEventsEnd) continue;
      // Known objects that the initial state lacks were deleted between two watches.
      for (const path of gone) {
        known.delete(path);
        feed.sink(path, undefined);
      }
      gone.clear();
      feed.filled();
      continue;
    }
    const { path, object } = event.object;
    gone.delete(path);
    if (event.kind === 'deleted') known.delete(path);
    else known.add(path);
    feed.sink(path, event.kind === 'deleted' ? undefined : object);
  }
}
