/**
 * The outermost stage: counts, times and logs every response, whichever stage produced it (K65).
 */
import type { Logger } from '../../../base/ports/logger';
import { API_SERVER_USER } from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import type { ApiMetrics } from './metrics';
import { observedBody } from './observed-body';
import type { Interceptor, RequestContext } from '../request-context';
import {
  carriesCredentials,
  isLongRunning,
  type RequestInfo,
  type ResourceRequestInfo,
} from '../request-info';

/** Dependencies of the measuring stage. */
export interface MeasureParts {
  readonly logger: Logger;
  readonly metrics: ApiMetrics;
  readonly interceptor?: Interceptor;
  readonly isKnown: (info: RequestInfo) => boolean;
}

/** Records the outcome of a request. The result is the response to send. */
export function measured(
  parts: MeasureParts,
  context: RequestContext,
  response: ApiResponse,
  latencyMs: number,
): ApiResponse {
  const { metrics, interceptor, isKnown } = parts;
  const { info, request, record } = context;
  const { status } = response;
  const seconds = latencyMs / 1000;
  interceptor?.onResponse(context, status, latencyMs);
  logRequest(parts, context, { status, seconds });
  // Anyone can send the others, so they get no resource labels and no histograms.
  const isAllowed = record.annotations['authorization.k8s.io/decision'] === 'allow';
  const labels = targetLabels(info, isAllowed && isKnown(info));
  const dryRun = request.query.get('dryRun') === 'All' ? 'All' : '';
  metrics.requests.increment([...labels, dryRun, String(status)]);
  if (!isAllowed) return response;
  metrics.durations.observe(labels, seconds);
  if (isLongRunning(info)) {
    // Every target has all three series, even if two stay empty.
    metrics.sliDurations.series(labels);
    metrics.responseSizes.series(labels);
    return response;
  }
  metrics.sliDurations.observe(labels, seconds);
  return withSize(response, (bytes) => metrics.responseSizes.observe(labels, bytes));
}

/** Reports the size of a response; for a stream, when it ends. */
function withSize(response: ApiResponse, tell: (bytes: number) => void): ApiResponse {
  const { body } = response;
  if (body instanceof Uint8Array) {
    tell(body.length);
    return response;
  }
  let bytes = 0;
  const onChunk = (chunk: Uint8Array): void => {
    bytes += chunk.length;
  };
  return { ...response, body: observedBody(body, { onChunk, onEnd: () => tell(bytes) }) };
}

/**
 * Logs one line per request, with its `Audit-Id`. A 5xx response is a warning, except for a 501,
 * which explains itself to the client, and one to a controller, which warns if the failure lasts.
 */
function logRequest(
  { logger }: MeasureParts,
  { request, info, auditId, record }: RequestContext,
  { status, seconds }: { readonly status: number; readonly seconds: number },
): void {
  const fields = {
    auditId,
    verb: info.verb,
    path: info.path,
    status,
    seconds: Math.round(seconds * 1e6) / 1e6,
    user: record.user?.name,
    client: request.remoteAddress,
    userAgent: request.headers['user-agent'],
  };
  const isNews = status >= 500 && status !== 501 && record.user !== API_SERVER_USER;
  if (isNews) logger.warn('a request failed', { cause: causeOf(info, record), ...fields });
  else logger.debug('request completed', fields);
}

function causeOf(info: RequestInfo, { error }: RequestContext['record']): string | undefined {
  return carriesCredentials(info) ? error?.reason : error?.message;
}

/** Metric labels of a request. Clients choose paths, so unserved ones get empty labels. */
export function targetLabels(info: RequestInfo, isKnown: boolean): readonly string[] {
  const verb = VERB_LABELS.get(info.verb) ?? 'OTHER';
  if (info.kind === 'nonResource' || !isKnown) return [verb, '', '', '', '', '', 'apiserver'];
  const { group, version, resource, subresource } = info;
  return [verb, group, version, resource, subresource, scopeOf(info), 'apiserver'];
}

function scopeOf({ isNamed, namespace }: ResourceRequestInfo): string {
  if (isNamed) return 'resource';
  return namespace === '' ? 'cluster' : 'namespace';
}

const VERBS = [
  'get',
  'list',
  'watch',
  'create',
  'update',
  'patch',
  'delete',
  'deletecollection',
  'head',
  'post',
  'put',
];
const VERB_LABELS = new Map(VERBS.map((verb) => [verb, verb.toUpperCase()]));
