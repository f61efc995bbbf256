/**
 * What kube-apiserver requires of the handshake of a WebSocket watch (K35), but not of `exec` or a
 * log. It sends the same codes without a reason.
 */
import { parseUrl } from '../../cel';
import type { ApiRequest } from '../../machinery/api-handler';
import { badRequest, forbidden } from '../../machinery/status';
import { upgradeOf } from './request-head';

/** Throws an `ApiError` if the request asks for a WebSocket that kube-apiserver would not open. */
export function checkWatchHandshake(request: ApiRequest): void {
  if (upgradeOf(request) !== 'websocket') return;
  const { origin = '', 'sec-websocket-protocol': offered = '' } = request.headers;
  if (request.headers['sec-websocket-version'] !== '13') {
    throw badRequest('a WebSocket watch needs Sec-WebSocket-Version: 13');
  }
  if (typeof parseUrl(origin, 'request') === 'string') {
    const why = 'a WebSocket watch needs an Origin header with a URL, such as that of the server';
    throw forbidden({ group: '', resource: '' }, '', why);
  }
  if (offered.includes(',')) {
    throw badRequest(
      'a WebSocket watch takes at most one subprotocol, apart from the token that it logs in with',
    );
  }
}
