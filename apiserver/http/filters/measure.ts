/**
 * The outermost stage: counts, times and logs responses, whichever stage produced them (K65).
 */
import type { Logger } from '../../../base/ports/logger';
import type { CounterSeries, HistogramSeries } from '../../../base/metrics';
import { API_SERVER_USER } from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import type { ApiMetrics } from './metrics';
import { observedBody } from './observed-body';
import type { Interceptor, RequestContext } from '../request-context';
import { carriesCredentials, type RequestInfo } from '../request-info';
import { dryRunLabel, pageLabels, targetLabels } from './request-labels';

export interface MeasureParts {
  readonly logger: Logger;
  readonly metrics: ApiMetrics;
  readonly interceptor?: Interceptor;
  readonly isKnown: (info: RequestInfo) => boolean;
}

/** The metric series of one request target, with or without a dry run. */
interface TargetSeries {
  /** With `dry_run`. */
  readonly labels: readonly string[];
  /** By code. */
  readonly requests: Map<number, CounterSeries>;
  readonly durations: HistogramSeries;
  /** Not for watches. */
  readonly sliDurations: HistogramSeries | undefined;
  /** Only for gets and lists. */
  readonly responseSizes: HistogramSeries | undefined;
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

  /**
   * Records the outcome of a request. The result is the response to send. Like kube-apiserver, it
   * measures only what a handler has served, so that other requests dilute no error ratio.
   */
  record(context: RequestContext, response: ApiResponse, latencyMs: number): ApiResponse {
    const { metrics, isKnown, interceptor } = this.#parts;
    const { info, request, record } = context;
    const { status } = response;
    const seconds = latencyMs / 1000;
    interceptor?.onResponse(context, status, latencyMs);
    logRequest(this.#parts, context, { status, seconds });
    const dryRun = dryRunLabel(request.query);
    if (record.annotations['authorization.k8s.io/decision'] !== 'allow') {
      if (status !== 429 && status < 500) return response;
      // The server has turned it away. Anyone can send these, so they get no histograms.
      metrics.requests.increment([...targetLabels(context, isKnown(info)), dryRun, String(status)]);
      return response;
    }
    const labels = isKnown(info) ? targetLabels(context, true) : pageLabels(context);
    if (labels === undefined || status === 405) return response;
    const target = this.#target(labels, dryRun);
    this.#count(target, status);
    target.durations.observe(seconds);
    target.sliDurations?.observe(seconds);
    const sizes = target.responseSizes;
    return sizes === undefined ? response : withSize(response, (bytes) => sizes.observe(bytes));
  }

  #target(labels: readonly string[], dryRun: string): TargetSeries {
    const key = labels.join(' ') + dryRun;
    const known = this.#targets.get(key);
    if (known !== undefined) return known;
    const { metrics } = this.#parts;
    const [verb] = labels;
    const series = {
      labels: [...labels, dryRun],
      requests: new Map<number, CounterSeries>(),
      durations: metrics.durations.series([...labels, dryRun]),
      sliDurations: verb === 'WATCH' ? undefined : metrics.sliDurations.series(labels),
      responseSizes:
        verb === 'GET' || verb === 'LIST' ? metrics.responseSizes.series(labels) : undefined,
    };
    if (this.#targets.size >= TARGETS_MAX) this.#targets.clear();
    this.#targets.set(key, series);
    return series;
  }

  #count({ labels, requests }: TargetSeries, status: number): void {
    let series = requests.get(status);
    if (series === undefined) {
      series = this.#parts.metrics.requests.series([...labels, String(status)]);
      requests.set(status, series);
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
