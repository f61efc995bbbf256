/** Sends requests to aggregated API servers, as the front proxy and on behalf of a user. */
import { childSignal } from '../../base/async/child-signal';
import { utf8HeaderValue } from '../../base/http';
import type { Clock } from '../../base/ports/clock';
import {
  HttpsError,
  type HttpsClient,
  type HttpsRequest,
  type HttpsResponse,
  type HttpsTrust,
} from '../../base/ports/https-client';
import { WELL_KNOWN, type RequestHeaderConfig, type UserInfo } from '../auth';
import { parseJson } from '../machinery/json';
import type { Json } from '../machinery/object';
import { serviceHostName, type Endpoint } from '../webhook';
import type { Backend } from './api-service';
import { identityHeaders } from './headers';

/** How aggregated API servers recognize this server. */
export interface FrontProxy {
  /** Called for each request, so that the certificate can be issued lazily or renewed. */
  readonly clientCertificate: () => Promise<HttpsTrust['clientCertificate']>;
  /** Published in the ConfigMap `extension-apiserver-authentication`. */
  readonly requestHeader?: RequestHeaderConfig | undefined;
}

/** A backend, and the address that its Service resolved to. */
export interface Target extends Backend {
  readonly endpoint: Endpoint;
}

export interface BackendClientOptions {
  readonly https: HttpsClient;
  readonly frontProxy: FrontProxy | undefined;
  readonly clock: Clock;
}

type BackendRequest = Pick<HttpsRequest, 'method' | 'path' | 'headers' | 'body' | 'signal'>;

const AGGREGATOR: UserInfo = {
  name: 'system:kube-aggregator',
  uid: '',
  groups: [WELL_KNOWN.mastersGroup],
  extra: {},
};

const DOCUMENT_TIMEOUT_MS = 5_000;
/** A custom metrics adapter lists tens of thousands of resources. */
const DOCUMENT_BYTES_MAX = 16 * 1024 * 1024;

/** `host:port`, as in a URL. */
export function authorityOf({ host, port }: Endpoint): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Calls an aggregated API server. Its methods reject with an `HttpsError`. */
export class BackendClient {
  readonly #options: BackendClientOptions;

  constructor(options: BackendClientOptions) {
    this.#options = options;
  }

  /** Has no timeout but the request's signal. */
  async send(target: Target, user: UserInfo, request: BackendRequest): Promise<HttpsResponse> {
    const { https, frontProxy } = this.#options;
    const headers = Object.entries({ ...request.headers, ...identityHeaders(user) });
    return https.request({
      ...request,
      ...target.endpoint,
      serverName: serviceHostName(target.service),
      trust: { ...target.trust, clientCertificate: await frontProxy?.clientCertificate() },
      headers: Object.fromEntries(headers.map(([name, value]) => [name, utf8HeaderValue(value)])),
      isIdempotent: request.method === 'GET',
    });
  }

  /** Fetches a document as the aggregator itself. `json` is undefined if the body is not JSON. */
  async get(
    target: Target,
    { path, accept = 'application/json' }: { readonly path: string; readonly accept?: string },
    parent: AbortSignal,
  ): Promise<{ readonly status: number; readonly json: Json | undefined }> {
    const { signal, end } = childSignal(parent);
    const cancel = this.#options.clock.after(DOCUMENT_TIMEOUT_MS, end);
    try {
      const request = { method: 'GET', path, headers: { accept }, signal };
      const response = await this.send(target, AGGREGATOR, request);
      const parsed = parseJson(await response.readBody(DOCUMENT_BYTES_MAX));
      return { status: response.status, json: parsed.kind === 'parsed' ? parsed.value : undefined };
    } catch (error) {
      throw signal.aborted ? new HttpsError('transport', 'context deadline exceeded') : error;
    } finally {
      cancel();
      end();
    }
  }
}
