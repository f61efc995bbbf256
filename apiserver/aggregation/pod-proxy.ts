/** The `proxy` subresource of Pods and Services. It reaches only Pods with a local process. */
import { HttpsError, type HttpsClient, type HttpsRequest } from '../../base/ports/https-client';
import { utf8HeaderValue } from '../../base/http';
import { admitConnect, type HandlerParts, type ResourceRequestContext } from '../http';
import { textAt } from '../machinery/fields';
import { resourceNotServed, serviceUnavailable } from '../machinery/status';
import { authorityOf } from './backend-client';
import { forwardedHeaders } from './headers';
import { withLinksBelow } from './proxy-links';
import { proxyTarget, type ProxyTargetOptions } from './proxy-target';
import { lifetimeOf, rejectUpgrade, relayed } from './relay';

const PROXY_PATH = /^(\/api\/v1\/namespaces\/[^/]+\/[^/]+\/[^/]+\/proxy)(\/.*)?$/;

/** Returns the handler of both subresources. */
export function podProxy(
  options: ProxyTargetOptions & { readonly https: HttpsClient },
): NonNullable<HandlerParts['podProxy']> {
  return async (context, parts) => {
    const { request, info } = context;
    const [, prefix, asked = ''] = PROXY_PATH.exec(request.path) ?? [];
    if (prefix === undefined) throw resourceNotServed();
    const mutated = await admitConnect(context, parts);
    const path = mutated === undefined ? asked : encodedPath(textAt(mutated, 'path'));
    rejectUpgrade(context, 'Pods');
    const { endpoint, isPlain } = await proxyTarget(options, info, context.signal);
    const query = request.query.size === 0 ? '' : `?${request.query.toString()}`;
    if (path === '' && ['GET', 'HEAD'].includes(request.method)) {
      // Without the slash, a page's relative links would lead out of the proxy.
      return { status: 301, headers: { location: `${prefix}/${query}` }, body: new Uint8Array() };
    }
    const body = await request.readBody(parts.limits.requestBodyBytesMax);
    const { signal, end } = lifetimeOf(context, parts);
    try {
      const response = await options.https.request({
        ...endpoint,
        isPlain,
        // k8s: the API server does not verify a Pod's certificate.
        trust: { insecureSkipVerify: true },
        method: request.method,
        path: (path || '/') + query,
        headers: headersFor(context),
        body: body.length === 0 ? undefined : body,
        isIdempotent: request.method === 'GET',
        signal,
      });
      const mount = { prefix, authority: authorityOf(endpoint) };
      return await withLinksBelow(mount, relayed(response, context, end));
    } catch (error) {
      end();
      if (!(error instanceof HttpsError)) throw error;
      throw serviceUnavailable(`error trying to reach service: ${error.message}`);
    }
  };
}

function encodedPath(path: string): string {
  return `/${path.replace(/^\//, '').split('/').map(encodeURIComponent).join('/')}`;
}

function headersFor({ request, auditId }: ResourceRequestContext): HttpsRequest['headers'] {
  const headers = Object.entries({ ...forwardedHeaders(request, undefined), 'audit-id': auditId });
  return Object.fromEntries(headers.map(([name, value]) => [name, utf8HeaderValue(value)]));
}
