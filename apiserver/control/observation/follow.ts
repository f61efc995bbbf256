/**
 * The route behind `waitFor`: a list and watch that no fault can hit. The server also keeps the
 * timeout, because the client may be running under fake timers.
 */
import { WAIT_TIMEOUT_MS } from '../../../base/faults/installed-fault';
import { whenAborted } from '../../../base/async/abortable';
import { childSignal } from '../../../base/async/child-signal';
import { delay } from '../../../base/ports/clock';
import { collectionPath } from '../../controllers';
import type { LoopbackRequest, WatchEvent } from '../../loopback';
import { objectsAt, textAt } from '../../machinery/fields';
import type { Json, KubernetesObject } from '../../machinery/object';
import { badRequest, isApiError } from '../../machinery/status';
import type { ControlDependencies } from '../dependencies';
import type { Finding } from '../finding-contract';
import type { WorkloadFindings } from '../findings';
import { integerQuery, requiredQuery } from '../query';
import { resolveResource } from '../resource-names';
import type { ControlRequest, ControlRoute } from '../route';

/** A line of the stream. `SYNC` replaces all objects seen so far; `error` is of the last read. */
export type FollowEvent =
  | { readonly type: 'SYNC'; readonly items: readonly KubernetesObject[] }
  | WatchEvent
  | {
      readonly type: 'TIMEOUT';
      readonly timeoutMs: number;
      readonly error?: string;
      /** The workloads that are not Ready, if there are any. */
      readonly notReady?: readonly Finding[];
    };

type FollowDependencies = ControlDependencies & {
  readonly workloads: WorkloadFindings | undefined;
};
type Selection = Required<Pick<LoopbackRequest, 'path' | 'query'>>;

const RELIST_PAUSE_MS = 20;
/** A list may outlast the timeout, so that a short wait has a state to report. */
const LIST_TIMEOUT_MS_MIN = 1000;

const EXPLAIN_MS_MAX = 1000;

/** `GET follow`. */
export function followRoute(
  dependencies: ControlDependencies,
  workloads: WorkloadFindings | undefined,
): ControlRoute {
  return {
    method: 'GET',
    path: 'follow',
    query: ['resource', 'namespace', 'name', 'labelSelector', 'timeoutMs'],
    stream: async (request) => {
      const timeoutMs = integerQuery(request.query, 'timeoutMs') ?? WAIT_TIMEOUT_MS;
      const selection = await selectionOf(dependencies, request);
      return follow({ ...dependencies, workloads }, selection, timeoutMs, request.signal);
    },
  };
}

async function selectionOf(
  dependencies: ControlDependencies,
  { query, signal }: ControlRequest,
): Promise<Selection> {
  const [resource] = await resolveResource(dependencies, requiredQuery(query, 'resource'), signal);
  const name = query.has('name') ? requiredQuery(query, 'name') : undefined;
  const needsNamespace = resource.isNamespaced && name !== undefined;
  const namespace = query.get('namespace') || (needsNamespace ? 'default' : '');
  if (!resource.isNamespaced && namespace !== '') {
    throw badRequest(`${resource.resource} are cluster-scoped: leave out the namespace`);
  }
  return {
    path: collectionPath(resource, encodeURIComponent(namespace)),
    query: {
      labelSelector: query.get('labelSelector') ?? '',
      fieldSelector: name === undefined ? '' : `metadata.name=${name.replace(/[\\,=]/g, '\\$&')}`,
    },
  };
}

/** Retries through an outage, such as a failover, until the timeout. */
async function* follow(
  dependencies: FollowDependencies,
  { path, query }: Selection,
  timeoutMs: number,
  client: AbortSignal,
): AsyncGenerator<FollowEvent> {
  const { clock, loopback } = dependencies;
  const { signal, end } = childSignal(client);
  const cancelTimer = clock.after(timeoutMs, end);
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const request = { path, mayProxy: true };
  let failure: { readonly error: string } | undefined;
  try {
    while (!signal.aborted) {
      try {
        const listMs = Math.max(LIST_TIMEOUT_MS_MIN, Math.ceil(deadlineMs - clock.monotonicMs()));
        const list = await loopback.send({
          ...request,
          method: 'GET',
          query: { ...query, timeout: `${listMs}ms` },
          signal: client,
        });
        failure = undefined;
        yield { type: 'SYNC', items: itemsOf(list) };
        const resourceVersion = textAt(list, 'metadata', 'resourceVersion');
        yield* loopback.watch({ ...request, query: { ...query, resourceVersion }, signal });
      } catch (error) {
        if (!isApiError(error) || !isTransient(error.code)) throw error;
        failure = { error: error.message };
      }
      await delay(clock, RELIST_PAUSE_MS, signal);
    }
    if (client.aborted) return;
    yield { type: 'TIMEOUT', timeoutMs, ...(failure ?? (await notReady(dependencies, client))) };
  } finally {
    cancelTimer();
    end();
  }
}

/** The workloads that are not Ready, to explain a timeout; none if the store is slow or fails. */
async function notReady(
  { clock, workloads }: FollowDependencies,
  client: AbortSignal,
): Promise<{ readonly notReady?: readonly Finding[] }> {
  if (workloads === undefined) return {};
  const { signal, end } = childSignal(client);
  const cancel = clock.after(EXPLAIN_MS_MAX, end);
  try {
    const page = await Promise.race([workloads.read(0, signal), whenAborted(signal)]);
    const found = page?.items.filter(({ kind }) => kind === 'not-ready') ?? [];
    return found.length === 0 ? {} : { notReady: found };
  } catch (error) {
    if (isApiError(error)) return {};
    throw error;
  } finally {
    cancel();
    end();
  }
}

function isTransient(code: number): boolean {
  return code === 410 || code === 429 || code >= 500;
}

/** The items of a built-in list lack the `kind` and `apiVersion` that watch events have. */
function itemsOf(list: Json): readonly KubernetesObject[] {
  const kind = textAt(list, 'kind').replace(/List$/, '');
  const apiVersion = textAt(list, 'apiVersion');
  return objectsAt(list, 'items').map((item) => ({
    kind,
    apiVersion,
    ...(item as KubernetesObject),
  }));
}
