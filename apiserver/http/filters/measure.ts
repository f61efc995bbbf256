/**
 * The outermost stage: counts, times and logs every response, whichever stage produced it (K65).
 */
import type { Logger } from '../../../base/ports/logger';
import type { CounterSeries, HistogramSeries } from '../../../base/metrics';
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

export interface MeasureParts {
  readonly logger: Logger;
  readonly metrics: ApiMetrics;
  readonly interceptor?: Interceptor;
  readonly isKnown: (info: RequestInfo) => boolean;
}

/** The metric series of one request target. */
interface TargetSeries {
  readonly labels: readonly string[];
  /** By dry run and code. */
  readonly requests: Map<string, CounterSeries>;
  readonly durations: HistogramSeries;
  readonly sliDurations: HistogramSeries;
  readonly responseSizes: HistogramSeries;
}

/** Bounds the lookup cache, which would otherwise keep the targets of deleted CRDs. */
const TARGETS_MAX = 4_096;

/** The outermost stage. It caches each target's series, as a lookup costs more than an update. */
export class RequestMeter {
  readonly #parts: MeasureParts;
  readonly #targets = new Map<string, TargetSeries>();

  constructor(parts: MeasureParts) {
    this.#parts = parts;
  }

  /** Records the outcome of a request. The result is the response to send. */
  record(context: RequestContext, response: ApiResponse, latencyMs: number): ApiResponse {
    const seconds = latencyMs / 1000;
    const dryRun = context.request.query.get('dryRun') === 'All' ? 'All' : '';
    this.#parts.interceptor?.onResponse(context, response.status, latencyMs);
    logRequest(this.#parts, context, { status: response.status, seconds });
    if (context.record.annotations['authorization.k8s.io/decision'] !== 'allow') {
      // Anyone can send these, so they get no resource labels and no histograms.
      const labels = [...targetLabels(context.info, false), dryRun, String(response.status)];
      this.#parts.metrics.requests.increment(labels);
      return response;
    }
    const target = this.#target(context.info);
    this.#count(target, dryRun, response.status);
    target.durations.observe(seconds);
    if (isLongRunning(context.info)) return response;
    target.sliDurations.observe(seconds);
    return withSize(response, (bytes) => target.responseSizes.observe(bytes));
  }

  #target(info: RequestInfo): TargetSeries {
    const { metrics, isKnown } = this.#parts;
    const labels = targetLabels(info, isKnown(info));
    const key = labels.join(' ');
    const known = this.#targets.get(key);
    if (known !== undefined) return known;
    const series = {
      labels,
      requests: new Map<string, CounterSeries>(),
      durations: metrics.durations.series(labels),
      sliDurations: metrics.sliDurations.series(labels),
      responseSizes: metrics.responseSizes.series(labels),
    };
    if (this.#targets.size >= TARGETS_MAX) this.#targets.clear();
    this.#targets.set(key, series);
    return series;
  }

  #count({ labels, requests }: TargetSeries, dryRun: string, status: number): void {
    const key = `${dryRun}${String(status)}`;
    let series = requests.get(key);
    if (series === undefined) {
      series = this.#parts.metrics.requests.series([...labels, dryRun, String(status)]);
      requests.set(key, series);
    }
    series.increment();
  }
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
  const verb = VERBS.has(info.verb) ? info.verb.toUpperCase() : 'OTHER';
  if (info.kind === 'nonResource' || !isKnown) return [verb, '', '', '', '', '', 'apiserver'];
  const { group, version, resource, subresource } = info;
  return [verb, group, version, resource, subresource, scopeOf(info), 'apiserver'];
}

function scopeOf({ isNamed, namespace }: ResourceRequestInfo): string {
  if (isNamed) return 'resource';
  return namespace === '' ? 'cluster' : 'namespace';
}

const VERBS = new Set([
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
]);
