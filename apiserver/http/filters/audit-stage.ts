/**
 * The audit stage: logs requests as the audit policy specifies. It writes one event when a request
 * is received and one when the response is complete; a watch also gets one when its response
 * starts. The handler that reads the body records the request object. The response is buffered only
 * at the RequestResponse level, and only up to the request size limit.
 */
import type { Clock } from '../../../base/ports/clock';
import {
  auditEventLine,
  sourceIpsOf,
  type AuditDecision,
  type AuditPolicy,
  type AuditStage,
} from '../../audit';
import type { AuthorizationAttributes } from '../../auth';
import type { ApiServerLimits } from '../../limits';
import type { ApiResponse } from '../../machinery/api-handler';
import { parseJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import { isApiError, tooManyRequests, type ApiError, type Status } from '../../machinery/status';
import { parseYaml } from '../../machinery/yaml';
import { isProtobuf, parseProtobuf, type BuiltinTypes } from '../../schema';
import { isProbe } from '../endpoints/health';
import { authorizationAttributes } from './authorization';
import type { ApiMetrics } from './metrics';
import { observedBody } from './observed-body';
import type { Handler, RequestContext } from '../request-context';
import { isLongRunning } from '../request-info';

/** An audit policy and the sink for its events. */
export interface AuditLog {
  readonly policy: AuditPolicy;
  /** Takes a line without its newline. Returns false if the line was dropped. */
  readonly write: (line: string) => boolean;
  /** While this returns true, requests that the policy would log get 429. */
  readonly isBehind?: () => boolean;
  /** Why lines are not being written, for `/readyz/audit-log`. */
  readonly problem?: () => string | undefined;
}

export interface AuditParts {
  readonly clock: Clock;
  readonly limits: ApiServerLimits;
  readonly metrics: ApiMetrics;
  readonly auditLog: AuditLog | undefined;
}

/** Runs the remaining stages, and audits the request if an audit log is configured. */
export function audited(
  parts: AuditParts,
  context: RequestContext,
  next: Handler,
): Promise<ApiResponse> {
  const { auditLog } = parts;
  return auditLog === undefined ? next(context) : written({ ...parts, auditLog }, context, next);
}

async function written(
  parts: AuditParts & { readonly auditLog: AuditLog },
  context: RequestContext,
  next: Handler,
): Promise<ApiResponse> {
  const { auditLog } = parts;
  const attributes = authorizationAttributes(context);
  const decision = auditLog.policy.decide(attributes);
  if (decision.level === 'None') return next(context);
  const { path } = context.info;
  // A failed probe may cause a restart, which would lose the waiting events.
  if (auditLog.isBehind?.() === true && !isProbe(path) && path !== '/metrics') {
    parts.metrics.auditRejections.increment();
    throw tooManyRequests('The audit log is not written fast enough, please try again later.');
  }
  const audit = new RequestAudit(parts, context, { attributes, decision });
  if (!hasOneEvent(context)) audit.log('RequestReceived');
  try {
    return audit.following(await next(context));
  } catch (error) {
    if (isApiError(error)) audit.failed(error);
    else audit.log('Panic', { status: 'Failure', reason: 'InternalError', code: 500 });
    throw error;
  }
}

/** Kubernetes logs a failed authentication once, at the stage `ResponseStarted`. */
function hasOneEvent({ record }: RequestContext): boolean {
  return record.user === undefined;
}

const STATUS_KIND = { group: '', version: 'v1', kind: 'Status' };

/** Buffers a body, and discards it once it exceeds the limit. */
class KeptBody {
  readonly #bytesMax: number;
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isTruncated(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  add(chunk: Uint8Array): void {
    this.#bytes += chunk.length;
    if (this.isTruncated) this.#chunks = [];
    else this.#chunks.push(chunk);
  }

  /** Parses the body. Returns undefined if it is empty, discarded or invalid. */
  parsed(mediaType: string | undefined, types: BuiltinTypes): Json | undefined {
    if (this.#chunks.length === 0) return undefined;
    const bytes = Buffer.concat(this.#chunks);
    const parseText = /yaml/.test(mediaType ?? '') ? parseYaml : parseJson;
    const parsed = isProtobuf(bytes) ? parseProtobuf(types, STATUS_KIND, bytes) : parseText(bytes);
    return parsed.kind === 'parsed' ? parsed.value : undefined;
  }
}

/** The audit state of one request. */
class RequestAudit {
  readonly #parts: AuditParts & { readonly auditLog: AuditLog };
  readonly #context: RequestContext;
  readonly #attributes: AuthorizationAttributes;
  readonly #decision: AuditDecision;
  readonly #receivedMs: number;
  readonly #response: KeptBody;

  constructor(
    parts: AuditParts & { readonly auditLog: AuditLog },
    context: RequestContext,
    about: { readonly attributes: AuthorizationAttributes; readonly decision: AuditDecision },
  ) {
    this.#parts = parts;
    this.#context = context;
    this.#attributes = about.attributes;
    this.#decision = about.decision;
    this.#receivedMs = parts.clock.wallMs();
    this.#response = new KeptBody(parts.limits.requestBodyBytesMax);
  }

  /** Wraps a response so that ResponseComplete is logged once its body has been consumed. */
  following(response: ApiResponse): ApiResponse {
    const { status: code, headers, body } = response;
    const { info, record, types } = this.#context;
    const isWatch = isLongRunning(info);
    const keep = (chunk: Uint8Array): void => {
      if (this.#decision.level === 'RequestResponse' && !isWatch) this.#response.add(chunk);
    };
    const onEnd = (): void =>
      this.log(
        'ResponseComplete',
        { ...record.success, code },
        this.#response.parsed(headers['content-type']?.toString(), types),
      );
    if (body instanceof Uint8Array) {
      keep(body);
      onEnd();
      return response;
    }
    if (isWatch) this.log('ResponseStarted', { code });
    return { ...response, body: observedBody(body, { onChunk: keep, onEnd }) };
  }

  /** Logs the Status that the client gets. */
  failed({ status }: ApiError): void {
    const response = this.#decision.level === 'RequestResponse' ? status : undefined;
    const isOnly = hasOneEvent(this.#context);
    if (isOnly || isLongRunning(this.#context.info)) this.log('ResponseStarted', status, response);
    if (!isOnly) this.log('ResponseComplete', status, response);
  }

  /** Writes an event, unless the policy omits this stage. */
  log(stage: AuditStage, responseStatus?: Partial<Status>, responseObject?: Json): void {
    if (this.#decision.omitStages.includes(stage)) return;
    const { clock, metrics, auditLog } = this.#parts;
    const { request, record, auditId } = this.#context;
    const { decodedRequest: decoded } = record;
    const requestObject = (): Json | undefined =>
      request.method === 'PATCH' ? record.requestObject : decoded?.whole();
    const query = request.rawQuery ?? request.query.toString();
    const facts = {
      stage,
      auditId,
      responseStatus,
      requestUri: query === '' ? request.path : `${request.path}?${query}`,
      attributes: this.#attributes,
      impersonatedUser: record.impersonatedUser,
      requestMetadata: decoded?.metadata ?? {},
      sourceIps: sourceIpsOf(request.headers, request.remoteAddress),
      userAgent: request.headers['user-agent'],
      receivedMs: this.#receivedMs,
      stageMs: clock.wallMs(),
      requestObject: this.#decision.level === 'Metadata' ? undefined : requestObject(),
      isPatch: request.method === 'PATCH',
      responseObject,
      annotations: this.#response.isTruncated
        ? { ...record.annotations, 'audit.k8s.io/truncated': 'true' }
        : record.annotations,
    };
    const isWritten = auditLog.write(auditEventLine(facts, this.#decision));
    (isWritten ? metrics.auditEvents : metrics.auditErrors).increment();
  }
}
