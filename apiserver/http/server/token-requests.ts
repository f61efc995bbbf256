/** Requests in flight that carry a token. A watch is authenticated once, and can last for hours. */
import type { ApiRequest } from '../../machinery/api-handler';

type Headers = ApiRequest['headers'];

/** Selects requests by their headers. */
export type RequestSelector = (request: Pick<ApiRequest, 'headers'>) => boolean;

/** The token-authenticated requests of one server. */
export class TokenRequests {
  readonly #requests = new Map<() => void, Headers>();

  /** `abort` ends the request, and is its key for {@link TokenRequests.delete}. */
  add(headers: Headers, abort: () => void): void {
    if (headers['authorization'] !== undefined) this.#requests.set(abort, headers);
  }

  delete(abort: () => void): void {
    this.#requests.delete(abort);
  }

  /** Other requests on the same HTTP/2 connection continue. */
  abort(isRevoked: RequestSelector): void {
    for (const [abort, headers] of this.#requests) if (isRevoked({ headers })) abort();
  }
}
