/** The non-resource paths (K57 to K64), each as one endpoint of the router. */
import { startNow } from '../../../base/async/scheduler';
import type { MetricsRegistry } from '../../../base/metrics';
import type { FeatureGates } from '../../features';
import type { ApiRequest, ApiResponse } from '../../machinery/api-handler';
import { encodeJson } from '../../machinery/json';
import { methodNotAllowed, notAcceptable } from '../../machinery/status';
import type { DiscoveryEndpoint } from '../discovery';
import { answerHealth, type HealthCheck } from './health';
import { negotiate, PLAIN } from '../encoding/negotiate';
import type { OpenapiEndpoint } from './openapi-endpoint';
import type { RequestContext } from '../request-context';
import {
  bytesResponse,
  documentResponse,
  representationFor,
  textResponse,
  withHeaders,
} from '../encoding/respond';
import type { NonResourceEndpoint } from '../router';
import { versionDocument } from './version';

/** `/api`, `/apis` and what is below them (K57, K58). */
export function discoveryEndpoint(discovery: DiscoveryEndpoint): NonResourceEndpoint {
  return async (context) => {
    const { request, info, flow, signal } = context;
    const work = discovery.answer({
      path: info.path,
      accept: request.headers['accept'],
      ifNoneMatch: request.headers['if-none-match'],
      serverAddress: request.headers['host'] ?? '',
    });
    const response = await startNow(flow, work, signal);
    return response && negotiated(context, onlyGet(request, response));
  };
}

/** Legacy discovery documents are cached as JSON, and converted to other encodings here. */
function negotiated(context: RequestContext, response: ApiResponse): ApiResponse {
  const { status, headers, body } = response;
  const isLegacy = headers['content-type'] === 'application/json' && body instanceof Uint8Array;
  if (!isLegacy) return response;
  const representation = negotiate(context.request.headers['accept'], {
    ...PLAIN,
    protobuf: true,
  });
  if (representation === undefined) throw notAcceptable();
  return withHeaders(bytesResponse(context, representation, { status, json: body }), headers);
}

/** `/openapi/v3` (K60). */
export function openapiEndpoint(openapi: OpenapiEndpoint): NonResourceEndpoint {
  return ({ request, info }) => {
    const response = openapi.answer({
      path: info.path,
      hash: request.query.get('hash'),
      ifNoneMatch: request.headers['if-none-match'],
    });
    return Promise.resolve(response === undefined ? undefined : onlyGet(request, response));
  };
}

/** `/version` (K62). */
export function versionEndpoint(gates: FeatureGates): NonResourceEndpoint {
  const document = versionDocument(gates);
  return (context) => {
    if (context.info.path !== '/version') return Promise.resolve(undefined);
    const representation = representationFor(context, PLAIN);
    const response = documentResponse(context, representation, { status: 200, document });
    // k8s: unlike other JSON responses, this one has no final newline.
    const isJson = representation.mediaType === 'application/json';
    const body = isJson ? (response.body as Uint8Array).subarray(0, -1) : response.body;
    return Promise.resolve(onlyGet(context.request, { ...response, body }));
  };
}

/** `/healthz`, `/livez`, `/readyz` (K64). */
export function healthEndpoint(checks: readonly HealthCheck[]): NonResourceEndpoint {
  return ({ info, request }) => answerHealth(checks, info.path, request.query);
}

/** `/metrics` (K65). */
export function metricsEndpoint(metrics: MetricsRegistry): NonResourceEndpoint {
  return async ({ info, flow, signal }) => {
    if (info.path !== '/metrics') return undefined;
    const type = 'text/plain; version=0.0.4; charset=utf-8';
    const pieces: Uint8Array[] = [];
    await flow.each(metrics.texts(), (text) => pieces.push(Buffer.from(text)), signal);
    return { ...textResponse(200, '', { 'content-type': type }), body: Buffer.concat(pieces) };
  };
}

/** `/`: lists the served paths (K63). */
export function rootEndpoint(paths: () => readonly string[]): NonResourceEndpoint {
  return ({ info }: RequestContext) => {
    if (info.path !== '/' && info.path !== '/index.html') return Promise.resolve(undefined);
    const body = encodeJson({ paths: paths() });
    return Promise.resolve({ status: 200, headers: { 'content-type': 'application/json' }, body });
  };
}

function onlyGet<T>(request: ApiRequest, response: T): T {
  if (request.method !== 'GET' && request.method !== 'HEAD') throw methodNotAllowed();
  return response;
}
