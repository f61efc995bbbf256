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
import { badRequest, notImplemented, timeout } from '../machinery/status';
import { serviceHostName, type ServiceResolver, type SlowCalls } from '../webhook';
import type { Backend } from './api-service';
import { authorityOf, type BackendClient, type FrontProxy } from './backend-client';
import { forwardedHeaders, returnedHeaders } from './headers';

export interface BackendProxyOptions {
  readonly services: ServiceResolver;
  readonly webhooks: { readonly slowCalls: SlowCalls };
  readonly frontProxy: FrontProxy | undefined;
  readonly watches: OpenWatches;
  readonly limits: ApiServerLimits;
  readonly clock: Clock;
}

const REDIRECTED = 'the backend attempted to redirect this request, which is not permitted';

export class BackendProxy {
  readonly #client: BackendClient;
  readonly #options: BackendProxyOptions;

  constructor(client: BackendClient, options: BackendProxyOptions) {
    this.#client = client;
    this.#options = options;
  }

  async serve(backend: Backend, context: RequestContext): Promise<ApiResponse> {
    if (/^(websocket|spdy)/i.test(context.request.headers['upgrade'] ?? '')) {
      throw notImplemented('keelson does not proxy protocol upgrades to aggregated API servers');
    }
    // A backend that hangs must leave the flow-control seats to the rest of the API.
    const { slowCalls } = this.#options.webhooks;
    const responded = slowCalls.begin(serviceHostName(backend.service), context.signal);
    const { signal, end } = this.#lifetime(context);
    try {
      const response = await this.#send(backend, context, signal);
      const { status } = response;
      const headers = returnedHeaders(response);
      if (status >= 300 && status < 400 && 'location' in headers) {
        end();
        return textResponse(502, REDIRECTED);
      }
      const chunks = relay(response, context);
      return {
        status,
        headers,
        isProxied: true,
        body: observedBody(chunks, { onChunk: () => undefined, onEnd: end }),
      };
    } catch (error) {
      const isLate = signal.aborted;
      end();
      if (!(error instanceof HttpsError)) throw error;
      if (isLate) throw timeout();
      return textResponse(503, `error trying to reach service: ${error.message}\n`);
    } finally {
      responded();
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
): AsyncGenerator<Uint8Array> {
  try {
    yield* response.body;
  } catch (error) {
    // A watch may end at any time. Any other truncated body must not look complete.
    if (info.verb !== 'watch' && !request.signal.aborted) throw error;
  }
}
