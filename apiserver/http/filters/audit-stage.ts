/**
 * The audit stage: logs requests as the audit policy specifies. It writes one event when a request
 * is received and one when the response is complete; a watch also gets one when its response
 * starts. The handler that reads the body records the request object. The response is buffered only
 * at the RequestResponse level, and only up to the request size limit.
 *
 * A request waits for the log before it is handled, and again before its response leaves. So a
 * served request is in the log, however the server ends.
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
import {
  internalError,
  isApiError,
  timeout,
  tooManyRequests,
  type ApiError,
  type Status,
} from '../../machinery/status';
import { parseYaml } from '../../machinery/yaml';
import { isProtobuf, parseProtobuf, type BuiltinTypes } from '../../schema';
import { isProbe } from '../endpoints/health';
import { authorizationAttributes } from './authorization';
import type { ApiMetrics } from './metrics';
import { observedBody, readAhead } from './observed-body';
import type { Handler, RequestContext } from '../request-context';
import { isLongRunning } from '../request-info';

/** An audit policy and the sink for its events. */
export interface AuditLog {
  readonly policy: AuditPolicy;
  /** Takes a line without its newline. Returns false if it was dropped, which fails its request. */
  readonly write: (line: string) => boolean;
  /** Resolves with whether all lines so far are written. Requests wait for it, and fail if not. */
  readonly written?: () => Promise<boolean>;
  /** While this returns true, requests that the policy would log get 429. */
  readonly isBehind?: () => boolean;
  /** Why lines are not being written, for `/readyz/audit-log`. Audited requests then fail. */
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
  return auditLog === undefined ? next(context) : logged({ ...parts, auditLog }, context, next);
}

async function logged(
  parts: AuditParts & { readonly auditLog: AuditLog },
  context: RequestContext,
  next: Handler,
): Promise<ApiResponse> {
  const { auditLog } = parts;
  const attributes = authorizationAttributes(context);
  const decision = auditLog.policy.decide(attributes);
  if (decision.level === 'None') return next(context);
  if (!isExempt(context)) admit(parts);
  const audit = new RequestAudit(parts, context, { attributes, decision });
  if (!hasOneEvent(context)) audit.log('RequestReceived');
  if (!(await audit.isWritten())) throw rejection(parts, NOT_HANDLED);
  let response: ApiResponse;
  try {
    // The wait may have outlasted the deadline.
    if (context.signal.aborted) throw timeout();
    response = await audit.following(await next(context));
  } catch (error) {
    if (isApiError(error)) audit.failed(error);
    else audit.log('Panic', { status: 'Failure', reason: 'InternalError', code: 500 });
    throw (await audit.isWritten()) ? error : rejection(parts, WITHHELD);
  }
  if (await audit.isWritten()) return response;
  const { body } = response;
  if (!(body instanceof Uint8Array)) await body[Symbol.asyncIterator]().return?.();
  throw rejection(parts, WITHHELD);
}

const NOT_HANDLED = 'the request was not handled';
const WITHHELD = 'the response is withheld, but the request may have taken effect';

/** Probes and metrics show what is wrong with the log, so they do not depend on it. */
function isExempt({ info: { path } }: RequestContext): boolean {
  return isProbe(path) || path === '/metrics';
}

/** Throws if the log takes no more requests, whose events would only pile up. */
function admit(parts: AuditParts & { readonly auditLog: AuditLog }): void {
  const { auditLog, metrics } = parts;
  if (auditLog.isBehind?.() === true) {
    metrics.auditRejections.increment();
    throw tooManyRequests('The audit log is not written fast enough, please try again later.');
  }
  if (auditLog.problem?.() !== undefined) throw rejection(parts, NOT_HANDLED);
}

function rejection({ metrics }: AuditParts, effect: string): ApiError {
  metrics.auditRejections.increment();
  return internalError(`the audit log cannot be written (see /readyz/audit-log): ${effect}`);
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
  #hasDropped = false;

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

  /** Whether the log has the events so far. */
  async isWritten(): Promise<boolean> {
    if (isExempt(this.#context)) return true;
    return !this.#hasDropped && (await this.#parts.auditLog.written?.()) !== false;
  }

  /** Logs a response before any of it is sent. A long-running one is logged again at its end. */
  async following(response: ApiResponse): Promise<ApiResponse> {
    const { status: code, headers } = response;
    let { body } = response;
    const { info, record, types } = this.#context;
    const isWatch = isLongRunning(info);
    const onEnd = (): void =>
      this.log(
        'ResponseComplete',
        { ...record.success, code },
        this.#response.parsed(headers['content-type']?.toString(), types),
      );
    const isKept = this.#decision.level === 'RequestResponse' && !isWatch;
    if (body instanceof Uint8Array) {
      if (isKept) this.#response.add(body);
    } else if (isWatch) {
      this.log('ResponseStarted', { code });
      return { ...response, body: observedBody(body, { onChunk: () => undefined, onEnd }) };
    } else if (isKept && response.isProxied !== true) {
      // A proxied body may never end, and Kubernetes does not log it either.
      body = await readAhead(body, (chunk) => {
        this.#response.add(chunk);
        return !this.#response.isTruncated;
      });
    }
    onEnd();
    return { ...response, body };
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
    const isTaken = auditLog.write(auditEventLine(facts, this.#decision));
    this.#hasDropped ||= !isTaken;
    if (isTaken) metrics.auditEvents.increment();
    else metrics.auditErrors.increment(['log']);
  }
}
