/** Keeps web pages from acting as the anonymous user. */
import { browserRejection, type ServedSocket } from '../../../base/http/browser-guard';
import { bearerToken } from '../../auth';
import type { ApiHandler } from '../../machinery/api-handler';
import { forbidden } from '../../machinery/status';
import { errorResponse } from '../encoding/respond';

/**
 * A request with a credential passes. `kubectl proxy` and dashboards forward a browser's headers
 * with their own credential, and some WebSocket clients send `Origin`.
 */
export function withoutWebPages(handle: ApiHandler, socket: ServedSocket): ApiHandler {
  return (request) => {
    if (request.certificate !== undefined) return handle(request);
    const rejection = browserRejection(request, socket);
    if (rejection === undefined || bearerToken(request) !== undefined) return handle(request);
    const text = `${rejection} A request with a token or a client certificate is served.`;
    const error = forbidden({ group: '', resource: '' }, '', text);
    return Promise.resolve(errorResponse({ request }, error));
  };
}
