/**
 * Keeps a policy current by watching the four RBAC resources: no request reads the store or a
 * cache to be authorized. A watch that ends begins again with the state of then.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import { everything, type Storage } from '../storage';
import { RbacAuthorizer } from './rbac';
import { RbacPolicy } from './rbac-policy';
import { RBAC_GROUP } from './rbac-rules';

/** What the authorizer uses of the server it is part of. */
export interface RbacAuthorizerParts {
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Runs a loop from when the storages are ready until the server closes. */
  readonly runBeside: (loop: (signal: AbortSignal) => Promise<void>) => void;
}

/** How long after a failure the watch begins again. */
const RETRY_MS = 1_000;

/** Takes an object as it is now, or undefined for one that is gone. */
type Sink = (path: string, object: KubernetesObject | undefined) => void;

/** The authorizer over what is stored. */
export function rbacAuthorizer(parts: RbacAuthorizerParts): RbacAuthorizer {
  const policy = new RbacPolicy();
  const setRole: Sink = (path, object) => policy.setRole(path, object);
  const setBinding: Sink = (path, object) => policy.setBinding(path, object);
  const sinks = {
    clusterroles: setRole,
    roles: setRole,
    clusterrolebindings: setBinding,
    rolebindings: setBinding,
  };
  const filled = Object.entries(sinks).map(
    ([resource, sink]) =>
      new Promise<void>((resolve) => {
        const storage = parts.storageOf({ group: RBAC_GROUP, resource });
        parts.runBeside((signal) => follow(parts, { storage, sink, filled: resolve }, signal));
      }),
  );
  return new RbacAuthorizer(
    policy,
    Promise.all(filled).then(() => undefined),
  );
}

/** One resource and where its objects go. */
interface Feed {
  readonly storage: Storage;
  readonly sink: Sink;
  /** Called when the whole state was handed on. */
  readonly filled: () => void;
}

async function follow(
  { clock, logger }: RbacAuthorizerParts,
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
      const { resource } = feed.storage.resource;
      logger.warn('the watch of RBAC objects failed', { resource, cause: String(error) });
      await delay(clock, RETRY_MS, signal);
    }
  }
}

/** Hands on the state and all changes until the watch ends. `known` outlives it. */
async function watchOnce(feed: Feed, known: Set<string>, signal: AbortSignal): Promise<void> {
  const gone = new Set(known);
  const events = await feed.storage.watch({
    scope: { namespace: undefined, name: undefined },
    start: { kind: 'initialState', freshness: { kind: 'any' } },
    predicate: everything,
    bookmarks: true,
    initialEventsEnd: true,
    signal,
  });
  for await (const event of events) {
    if (event.kind === 'bookmark') {
      if (!event.initialEventsEnd) continue;
      // What was known and is not in the state was deleted while nobody watched.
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
