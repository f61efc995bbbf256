/** Forwards an authorized request to an aggregated API server and streams the response back. */
import { HttpsError, type HttpsResponse } from '../../base/ports/https-client';
import { textResponse, type RequestContext } from '../http';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import { badRequest, serviceUnavailable, timeout } from '../machinery/status';
import { serviceHostName, type ServiceResolver, type SlowCalls } from '../webhook';
import type { Backend } from './api-service';
import { authorityOf, type BackendClient, type FrontProxy } from './backend-client';
import { forwardedHeaders } from './headers';
import { lifetimeOf, rejectUpgrade, relayed, type RelayOptions } from './relay';

export interface BackendProxyOptions extends RelayOptions {
  readonly services: ServiceResolver;
  readonly webhooks: { readonly slowCalls: SlowCalls };
  readonly frontProxy: FrontProxy | undefined;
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
    rejectUpgrade(context, 'aggregated API servers');
    // A backend that hangs must leave the flow-control seats to the rest of the API.
    const { slowCalls } = this.#options.webhooks;
    const responded = slowCalls.begin(serviceHostName(backend.service), context.signal);
    const { signal, end } = lifetimeOf(context, this.#options);
    try {
      const response = await this.#send(backend, context, signal);
      const { status, headers } = response;
      if (status >= 300 && status < 400 && 'location' in headers) {
        end();
        return textResponse(502, REDIRECTED);
      }
      return relayed(response, context, end);
    } catch (error) {
      const isLate = signal.aborted;
      end();
      if (!(error instanceof HttpsError)) throw error;
      if (isLate) throw timeout();
      const message = `error trying to reach service: ${error.message}`;
      context.record.error = serviceUnavailable(message);
      return textResponse(503, `${message}\n`);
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
}

/** Rejects a path that the backend could read as another one than was authorized. */
function forwardedUrl({ path, query }: ApiRequest): string {
  if (/%2f|[\\#]|\/\/[^/]|\/(\.|%2e){1,2}(\/|$)/i.test(path)) {
    throw badRequest('the path must not contain dot segments, or encoded or doubled slashes');
  }
  const sorted = new URLSearchParams(query);
  sorted.sort();
  return path.replace(/\/+/g, '/') + (sorted.size === 0 ? '' : `?${sorted.toString()}`);
}
