/** Streams the response of an aggregated API server or a Pod to the client that asked for it. */
import { childSignal, type ChildSignal } from '../../base/async/child-signal';
import type { Clock } from '../../base/ports/clock';
import type { HttpsResponse } from '../../base/ports/https-client';
import { isLongRunning, observedBody, type OpenWatches, type RequestContext } from '../http';
import type { ApiServerLimits } from '../limits';
import type { ApiResponse } from '../machinery/api-handler';
import { notImplemented } from '../machinery/status';
import { returnedHeaders } from './headers';

export interface RelayOptions {
  readonly watches: OpenWatches;
  readonly limits: ApiServerLimits;
  readonly clock: Clock;
}

/** Throws a 501 for a WebSocket or SPDY request to `backends`. */
export function rejectUpgrade({ request }: RequestContext, backends: string): void {
  if (/^(websocket|spdy)/i.test(request.headers['upgrade'] ?? '')) {
    throw notImplemented(`keelson does not proxy protocol upgrades to ${backends}`);
  }
}

/** A signal that ends a relay, body included. The pipeline's deadline ends with the headers. */
export function lifetimeOf(
  { info, signal }: RequestContext,
  { watches, clock, limits }: RelayOptions,
): ChildSignal {
  const lifetime = childSignal(signal);
  if (lifetime.signal.aborted) return lifetime;
  const release = isLongRunning(info)
    ? watches.add(lifetime.end)
    : clock.after(limits.requestTimeoutMs, lifetime.end);
  lifetime.signal.addEventListener('abort', release, { once: true });
  return lifetime;
}

/** Calls `onEnd` when the body has been read or abandoned. */
export function relayed(
  response: HttpsResponse,
  context: RequestContext,
  onEnd: () => void,
): ApiResponse {
  return {
    status: response.status,
    headers: returnedHeaders(response),
    isProxied: true,
    body: observedBody(chunksOf(response, context), { onChunk: () => undefined, onEnd }),
  };
}

async function* chunksOf(
  response: HttpsResponse,
  { info, request }: RequestContext,
): AsyncGenerator<Uint8Array> {
  try {
    yield* response.body;
  } catch (error) {
    // A watch may end at any time. Any other truncated body must not look complete.
    if (info.verb !== 'watch' && !request.signal.aborted) throw error;
  }
}
