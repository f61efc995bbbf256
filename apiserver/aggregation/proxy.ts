/** Forwards an authorized request to an aggregated API server and streams the response back. */
import { childSignal, type ChildSignal } from '../../base/async/child-signal';
import type { Clock } from '../../base/ports/clock';
import { HttpsError, type HttpsResponse } from '../../base/ports/https-client';
import {
  isLongRunning,
  observedBody,
  textResponse,
  type OpenWatches,
  type RequestContext,
} from '../http';
import type { ApiServerLimits } from '../limits';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import { badRequest, notImplemented, serviceUnavailable, timeout } from '../machinery/status';
import type { ServiceResolver } from '../webhook';
import type { Backend } from './api-service';
import { authorityOf, type BackendClient, type FrontProxy } from './backend-client';
import { forwardedHeaders, returnedHeaders } from './headers';

/** Dependencies of {@link BackendProxy}. */
export interface BackendProxyOptions {
  readonly services: ServiceResolver;
  readonly frontProxy: FrontProxy | undefined;
  readonly watches: OpenWatches;
  readonly limits: ApiServerLimits;
  readonly clock: Clock;
}

const REDIRECTED = 'the backend attempted to redirect this request, which is not permitted';

/** The proxy for all backends. */
export class BackendProxy {
  readonly #client: BackendClient;
  readonly #options: BackendProxyOptions;
  /** Requests that hold a flow-control seat while they wait for response headers. */
  readonly #waiting = new WeakMap<Backend, number>();

  constructor(client: BackendClient, options: BackendProxyOptions) {
    this.#client = client;
    this.#options = options;
  }

  async serve(backend: Backend, context: RequestContext): Promise<ApiResponse> {
    if (/^(websocket|spdy)/i.test(context.request.headers['upgrade'] ?? '')) {
      throw notImplemented('keelson does not proxy protocol upgrades to aggregated API servers');
    }
    if (isLongRunning(context.info)) return this.#forward(backend, context);
    const waiting = (): number => this.#waiting.get(backend) ?? 0;
    // A backend that hangs must leave seats for the rest of the API.
    const { readRequestsInFlightMax, writeRequestsInFlightMax } = this.#options.limits;
    if (waiting() >= Math.min(readRequestsInFlightMax, writeRequestsInFlightMax) / 2) {
      const text = 'Too many requests, please try again later.\n';
      return textResponse(429, text, { 'retry-after': '1' });
    }
    this.#waiting.set(backend, waiting() + 1);
    try {
      return await this.#forward(backend, context);
    } finally {
      this.#waiting.set(backend, waiting() - 1);
    }
  }

  async #forward(backend: Backend, context: RequestContext): Promise<ApiResponse> {
    const { signal, end } = this.#lifetime(context);
    try {
      const response = await this.#send(backend, context, signal);
      const { status } = response;
      const headers = returnedHeaders(response);
      if (status >= 300 && status < 400 && 'location' in headers) {
        end();
        return textResponse(502, REDIRECTED);
      }
      const chunks = relay(response, context, signal);
      return {
        status,
        headers,
        isProxied: true,
        body: observedBody(chunks, { onChunk: () => undefined, onEnd: end }),
      };
    } catch (error) {
      const failure = proxyError(error, signal);
      end();
      throw failure;
    }
  }

  async #send(
    backend: Backend,
    { request, user, auditId }: RequestContext,
    signal: AbortSignal,
  ): Promise<HttpsResponse> {
    const { services, frontProxy, limits } = this.#options;
    const path = forwardedUrl(request);
    const body = await request.readBody(limits.requestBodyBytesMax);
    const endpoint = await services.resolve(backend.service, signal);
    return this.#client.send({ ...backend, endpoint }, user, {
      method: request.method,
      path,
      headers: {
        ...forwardedHeaders(request, frontProxy?.requestHeader),
        'x-forwarded-host': authorityOf(endpoint),
        'audit-id': auditId,
      },
      body: body.length === 0 ? undefined : body,
      signal,
    });
  }

  /** The pipeline's deadline ends with the response headers; this covers the body too. */
  #lifetime({ info, signal }: RequestContext): ChildSignal {
    const { watches, clock, limits } = this.#options;
    const lifetime = childSignal(signal);
    if (lifetime.signal.aborted) return lifetime;
    const release = isLongRunning(info)
      ? watches.add(lifetime.end)
      : clock.after(limits.requestTimeoutMs, lifetime.end);
    lifetime.signal.addEventListener('abort', release, { once: true });
    return lifetime;
  }
}

/** Rejects a path that the backend could read as another one than was authorized. */
function forwardedUrl({ path, query }: ApiRequest): string {
  if (/%2f|[\\#]|\/(\.|%2e){1,2}(\/|$)/i.test(path)) {
    throw badRequest('the path must not contain dot segments or encoded slashes');
  }
  const sorted = new URLSearchParams(query);
  sorted.sort();
  return path.replace(/\/+/g, '/') + (sorted.size === 0 ? '' : `?${sorted.toString()}`);
}

async function* relay(
  response: HttpsResponse,
  { info, request }: RequestContext,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  try {
    yield* response.body;
  } catch (error) {
    // A watch may end at any time. Any other truncated body must not look complete.
    if (info.verb !== 'watch' && !request.signal.aborted) throw proxyError(error, signal);
  }
}

function proxyError(error: unknown, signal: AbortSignal): unknown {
  if (!(error instanceof HttpsError)) return error;
  if (signal.aborted) return timeout();
  return serviceUnavailable(`error trying to reach service: ${error.message}`);
}
