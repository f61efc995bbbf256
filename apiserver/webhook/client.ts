/**
 * Posts JSON to a webhook as client-go does: with a timeout, following redirects and honouring
 * `Retry-After`. Unlike client-go it bounds the response, and follows no redirect to another
 * origin, which would let a webhook point the API server at any address (CVE-2020-8561).
 */
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { onAbort } from '../../base/async/abortable';
import type { Flow } from '../../base/async/scheduler';
import { ABORTED } from '../../base/async/shared-abort';
import { delay, type Clock } from '../../base/ports/clock';
import { HttpsError, type HttpsClient } from '../../base/ports/https-client';
import { encodeJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { isApiError, quoted, serviceUnavailable, type ApiError } from '../machinery/status';
import { decodeResponse, WebhookError, type WholeResponse } from './response';
import type { Endpoint } from './service-addresses';
import { NoProcessError, type ServiceResolver } from './service-resolver';
import { SlowCalls } from './slow-calls';
import { targetOf, type Target } from './target';

export interface WebhookCall extends Call {
  /** As in the API: `url` or `service`, and `caBundle` in base64. */
  readonly clientConfig: JsonObject;
  readonly body: JsonObject | Uint8Array;
}

interface Call {
  /** An object, or its JSON encoding. Without it the request is a GET. */
  readonly body?: JsonObject | Uint8Array;
  /** For the whole call. A webhook sees it as the query parameter `timeout`. */
  readonly timeoutSeconds: number;
  readonly responseBytesMax: number;
  readonly signal?: AbortSignal | undefined;
  /** For large responses, of which several that arrive together would hold the event loop. */
  readonly flow?: Flow | undefined;
}

interface Dependencies {
  readonly https: HttpsClient;
  readonly services: Pick<ServiceResolver, 'resolve' | 'verify'>;
  readonly clock: Clock;
}

/** One HTTP request of a call: a POST, or a GET if a redirect dropped the body. */
interface Attempt {
  readonly target: Target;
  readonly path: string;
  readonly body: Uint8Array | undefined;
  readonly responseBytesMax: number;
  readonly signal: AbortSignal;
}

const REDIRECT_CODES = [301, 302, 303, 307, 308];
const REDIRECTS_MAX = 10;
const RETRIES_MAX = 10;
const DEADLINE_EXCEEDED = new Error('context deadline exceeded');

/** Calls webhooks and identity providers. */
export class WebhookClient {
  readonly slowCalls: SlowCalls;
  readonly #dependencies: Dependencies;
  readonly #inFlight = new Map<AbortController, { call: Call; startMs: number }>();
  #closed: ApiError | undefined;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
    this.slowCalls = new SlowCalls(dependencies.clock);
  }

  /**
   * Returns the webhook's response. Rejects with a `WebhookError` if the webhook is at fault, and
   * with an `ApiError`, which no failure policy ignores, if overloaded or canceled.
   */
  async post(call: WebhookCall): Promise<JsonObject> {
    return this.send(targetOf(call.clientConfig), call);
  }

  /** Like {@link post}, for a target that no API object describes. */
  async send(target: Target, call: Call): Promise<JsonObject> {
    if (this.#closed !== undefined) throw this.#closed;
    const { body, timeoutSeconds, signal } = call;
    const query = `${target.path.includes('?') ? '&' : '?'}timeout=${timeoutSeconds}s`;
    const endCall = this.slowCalls.begin(urlOf({ target, path: target.path }), signal);
    const controller = new AbortController();
    const stopListening = onAbort(signal, () => controller.abort(ABORTED));
    const cancelTimeout = this.#dependencies.clock.after(timeoutSeconds * 1000, () =>
      controller.abort(DEADLINE_EXCEEDED),
    );
    this.#inFlight.set(controller, { call, startMs: this.#dependencies.clock.monotonicMs() });
    try {
      const bytes = body === undefined || body instanceof Uint8Array ? body : encodeJson(body);
      const response = await this.#sendWithRetries({
        target,
        path: body === undefined ? target.path : target.path + query,
        body: bytes,
        responseBytesMax: call.responseBytesMax,
        signal: controller.signal,
      });
      await call.flow?.turn();
      return decodeResponse(response, bytes?.length ?? 0);
    } finally {
      this.#inFlight.delete(controller);
      endCall();
      cancelTimeout();
      stopListening();
    }
  }

  /** Why no process is behind a webhook; undefined if one may be. Nothing is dialed. */
  async whyNoProcess(clientConfig: JsonObject, signal?: AbortSignal): Promise<string | undefined> {
    try {
      await this.#locate(targetOf(clientConfig), signal);
      return undefined;
    } catch (error) {
      if (error instanceof NoProcessError) return error.message;
      // The call reports it, under the webhook's failure policy.
      if (isApiError(error, 'ServiceUnavailable')) return undefined;
      throw error;
    }
  }

  /** The age of the oldest call in flight; 0 if there is none. */
  get longestCallMs(): number {
    const [oldest] = this.#inFlight.values();
    return oldest === undefined ? 0 : this.#dependencies.clock.monotonicMs() - oldest.startMs;
  }

  /** Rejects the selected calls in flight with `error`. */
  cancel(error: ApiError, selects: (call: Call) => boolean): void {
    for (const [controller, { call }] of this.#inFlight) if (selects(call)) controller.abort(error);
  }

  /** Rejects all current and future calls with a 503. */
  close(): void {
    this.#closed = serviceUnavailable('the API server shut down while waiting for a webhook');
    this.cancel(this.#closed, () => true);
  }

  #locate({ destination }: Target, signal: AbortSignal | undefined): Promise<Endpoint> {
    const { services } = this.#dependencies;
    return 'host' in destination
      ? services.verify(destination, signal)
      : services.resolve(destination, signal);
  }

  async #sendWithRetries(attempt: Attempt): Promise<WholeResponse> {
    for (let retries = 0; ; retries++) {
      const response = await this.#sendWithRedirects(attempt);
      const seconds = retryAfterSeconds(response);
      if (seconds === undefined || retries === RETRIES_MAX) return response;
      await delay(this.#dependencies.clock, seconds * 1000, attempt.signal);
    }
  }

  async #sendWithRedirects(first: Attempt): Promise<WholeResponse> {
    let attempt = first;
    for (let redirects = 1; ; redirects++) {
      const response = await this.#send(attempt);
      const location = response.headers['location']?.[0];
      if (location === undefined || !REDIRECT_CODES.includes(response.status)) return response;
      const from = urlOf(attempt);
      const to = URL.canParse(location, from) ? new URL(location, from) : undefined;
      if (to === undefined || to.origin !== new URL(from).origin) {
        throw new WebhookError(`Post ${quoted(location)}: redirect to another origin not followed`);
      }
      if (redirects === REDIRECTS_MAX) {
        throw new WebhookError(`Post ${quoted(location)}: stopped after ${redirects} redirects`);
      }
      const body = response.status >= 307 ? attempt.body : undefined;
      attempt = { ...attempt, path: to.pathname + to.search, body };
    }
  }

  async #send(attempt: Attempt): Promise<WholeResponse> {
    const { https } = this.#dependencies;
    const { target, path, body, signal } = attempt;
    const { serverName, trust, isPlain } = target;
    let hasResponse = false;
    try {
      const endpoint = await this.#locate(target, signal);
      const response = await https.request({
        method: body === undefined ? 'GET' : 'POST',
        ...endpoint,
        serverName,
        trust,
        isPlain,
        path,
        headers: {
          ...target.headers,
          host: target.authority,
          accept: 'application/json, */*',
          'content-type': 'application/json',
          'user-agent': 'kube-apiserver-admission',
        },
        body,
        // Webhooks must expect repeated calls anyway: a write that loses a race is admitted again.
        isIdempotent: true,
        signal,
      });
      hasResponse = true;
      const { status, headers } = response;
      const bytes = await response.readBody(attempt.responseBytesMax);
      const isGzip = headers['content-encoding']?.[0]?.toLowerCase() === 'gzip' && bytes.length > 0;
      return { status, headers, body: isGzip ? await gunzipped(bytes, attempt) : bytes };
    } catch (error) {
      const context = hasResponse
        ? 'unexpected error when reading response body. Please retry. Original error'
        : `${body === undefined ? 'Get' : 'Post'} ${quoted(urlOf(attempt))}`;
      throw callError(error, context, signal);
    }
  }
}

/** Go accepts gzip, so some servers send it although this client does not ask for it. */
async function gunzipped(bytes: Uint8Array, { responseBytesMax }: Attempt): Promise<Uint8Array> {
  try {
    return await promisify(gunzip)(bytes, { maxOutputLength: responseBytesMax });
  } catch (cause) {
    throw new HttpsError('transport', `gzip: ${(cause as Error).message}`, { cause });
  }
}

function urlOf({ target, path }: Pick<Attempt, 'target' | 'path'>): string {
  return `${target.isPlain === true ? 'http' : 'https'}://${target.authority}${path}`;
}

function retryAfterSeconds({ status, headers }: WholeResponse): number | undefined {
  if (status !== 429 && status < 500) return undefined;
  const header = headers['retry-after']?.[0] ?? '';
  return /^\d{1,6}$/.test(header) ? Number(header) : undefined;
}

function callError(cause: unknown, context: string, signal: AbortSignal): unknown {
  if (signal.aborted) {
    if (isApiError(signal.reason)) return signal.reason;
    const why =
      signal.reason === DEADLINE_EXCEEDED ? DEADLINE_EXCEEDED.message : 'context canceled';
    return new WebhookError(`${context}: ${why}`, { cause });
  }
  if (cause instanceof HttpsError && cause.kind !== 'transport') {
    return new WebhookError(cause.message, {
      cause,
      isClientConfigInvalid: cause.kind === 'trust',
    });
  }
  if (!(cause instanceof HttpsError) && !isApiError(cause)) return cause;
  return new WebhookError(`${context}: ${cause.message}`, { cause });
}
