/**
 * The API server as a client of itself: controllers and bootstrap go through `handle` like any
 * other client, as a user with all permissions. A request is recognized by its JavaScript object
 * identity, so no header or socket can forge one.
 */
import { childSignal } from '../base/async/child-signal';
import type { Flow } from '../base/async/scheduler';
import {
  API_SERVER_USER,
  NOT_MINE,
  type AuthenticationResult,
  type Authenticator,
  type UserInfo,
} from './auth';
import type { ApiHandler, ApiRequest, ApiResponse } from './machinery/api-handler';
import { encodeJson, parseTrustedJson } from './machinery/json';
import type { Json, KubernetesObject } from './machinery/object';
import { ApiError, type Status } from './machinery/status';

export const PATCH_TYPES = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  json: 'application/json-patch+json',
  apply: 'application/apply-patch+yaml',
} as const;

const METADATA_LIST = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

/** The format of a patch. */
export type PatchType = keyof typeof PATCH_TYPES;

/** A request of the server to itself. */
export interface LoopbackRequest {
  readonly method: string;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Json;
  /** The type of a PATCH; `merge` by default. */
  readonly patchType?: PatchType;
  /** Asks for only the metadata of a collection's items. */
  readonly isMetadataOnly?: boolean;
  /** The controller that sends it. The user agent and field manager are `keelson-` and its name. */
  readonly controller?: string;
  /**
   * Whether an APIService may send it to a backend. By default it is served locally, so that
   * controllers reach the objects of a CRD even if an APIService claims its group version.
   */
  readonly mayProxy?: boolean;
  /** The scheduler flow to charge. If absent, the request is classified like a client's. */
  readonly flow?: Flow | undefined;
  /** Aborts the request. Any number of requests may share one signal. */
  readonly signal: AbortSignal;
}

/** A change reported by a watch. */
export interface WatchEvent {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: KubernetesObject;
}

/** Sends requests to the server's own handler, and recognises them when they arrive. */
export class Loopback implements Authenticator {
  readonly #own = new WeakMap<ApiRequest, 'local' | 'mayProxy'>();
  #handle: ApiHandler | undefined;

  /** Sets the handler, which does not exist yet when its authenticators are created. */
  connect(handle: ApiHandler): void {
    this.#handle = handle;
  }

  /** Whether a request was sent from here. */
  isOwn(request: ApiRequest): boolean {
    return this.#own.has(request);
  }

  /** Whether a request was sent from here and must not be proxied. */
  isLocal(request: ApiRequest): boolean {
    return this.#own.get(request) === 'local';
  }

  /** Whether a controller or its informers sent a request. Also works on a copy made by a fault. */
  isController(user: UserInfo, request: ApiRequest): boolean {
    return this.isOwnUser(user) && request.headers['user-agent'] !== 'keelson-apiserver';
  }

  /** Whether a user is the loopback user. A client with the same name is not. */
  isOwnUser(user: UserInfo): boolean {
    return user === API_SERVER_USER;
  }

  authenticate(request: ApiRequest): Promise<AuthenticationResult> {
    return this.isOwn(request)
      ? Promise.resolve({ kind: 'user', user: API_SERVER_USER })
      : NOT_MINE;
  }

  /** Returns the parsed response, or throws its failure as an `ApiError`. */
  async send(options: LoopbackRequest): Promise<Json> {
    return parseTrustedJson(await this.read(options));
  }

  /** Like {@link send}, for a response that is not JSON. */
  async read(options: LoopbackRequest): Promise<Uint8Array> {
    const { signal, end } = childSignal(options.signal);
    try {
      const response = await this.#answer({ ...options, signal });
      const body = await wholeBody(response);
      if (response.status >= 400) throw failureOf(response, body);
      return body;
    } finally {
      end();
    }
  }

  /**
   * Yields the events of a watch, from the position in the query. It ends when the server ends it
   * or the signal aborts, and throws an `ApiError` if the watch fails.
   */
  async *watch(
    options: Pick<
      LoopbackRequest,
      'path' | 'query' | 'mayProxy' | 'controller' | 'flow' | 'signal'
    >,
  ): AsyncGenerator<WatchEvent, void, undefined> {
    const { signal, end } = childSignal(options.signal);
    try {
      const query = { ...options.query, watch: 'true' };
      const response = await this.#answer({ ...options, method: 'GET', query, signal });
      const { body } = response;
      if (body instanceof Uint8Array) throw failureOf(response, body);
      if (response.status >= 400) throw failureOf(response, await wholeBody(response));
      // Without a socket between, each chunk is one event.
      for await (const frame of response.isProxied === true ? linesOf(body) : body) {
        const event = parseTrustedJson(frame) as unknown as WatchEvent | ErrorEvent;
        if (event.type === 'ERROR') throw errorOf(event.object);
        yield event;
      }
    } finally {
      end();
    }
  }

  async #answer(options: LoopbackRequest): Promise<ApiResponse> {
    const { method, path, query = {}, body, signal } = options;
    const bytes = body === undefined ? new Uint8Array() : encodeJson(body);
    const { patchType = 'merge', controller = 'apiserver' } = options;
    const type = method === 'PATCH' ? PATCH_TYPES[patchType] : 'application/json';
    const request: ApiRequest = {
      method,
      path,
      query: new URLSearchParams(query),
      headers: {
        'user-agent': `keelson-${controller}`,
        'content-type': type,
        ...(options.isMetadataOnly === true && { accept: METADATA_LIST }),
      },
      certificate: undefined,
      remoteAddress: 'loopback',
      readBody: () => Promise.resolve(bytes),
      signal,
      flow: options.flow,
    };
    this.#own.set(request, options.mayProxy === true ? 'mayProxy' : 'local');
    if (this.#handle === undefined) throw new Error('Cannot send a request before connect');
    return this.#handle(request);
  }
}

interface ErrorEvent {
  readonly type: 'ERROR';
  readonly object: Status;
}

/** Most failures are a Status, but a request that is rejected early gets plain text. */
function failureOf({ status: code, headers }: ApiResponse, body: Uint8Array): ApiError {
  const isStatus = String(headers['content-type']).startsWith('application/json');
  if (isStatus) return errorOf(parseTrustedJson(body) as unknown as Status);
  return new ApiError({ code, reason: '', message: Buffer.from(body).toString('utf8') });
}

function errorOf(status: Status): ApiError {
  return new ApiError({
    code: status.code ?? 500,
    reason: status.reason ?? '',
    message: status.message ?? '',
    ...(status.details === undefined ? {} : { details: status.details }),
  });
}

async function wholeBody({ body }: ApiResponse): Promise<Uint8Array> {
  if (body instanceof Uint8Array) return body;
  const chunks: Uint8Array[] = [];
  for await (const chunk of body) chunks.push(chunk);
  return Buffer.concat(chunks);
}

/** An incomplete last line is dropped: a watch may break off anywhere. */
async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let rest = Buffer.alloc(0);
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    for (let end = rest.indexOf('\n'); end !== -1; end = rest.indexOf('\n')) {
      if (end > 0) yield rest.subarray(0, end);
      rest = rest.subarray(end + 1);
    }
  }
}

/**
 * The query of a list or watch that goes on without undecodable values. A list names their keys in
 * `metadata.omitted`. Only the server's own requests may ask for that (K81).
 */
export const DECODABLE = { decodable: 'true' } as const;
