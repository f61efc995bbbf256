/**
 * The stage that writes requests down as the audit policy wants it. A line says that a request
 * came, another that it was answered; of a watch also one that it began. What a request says is
 * known from whoever read its body; an answer is kept only at the level that shows it, and only up
 * to the size of a request.
 */
import type { Clock } from '../../../base/ports/clock';
import { auditEventLine, type AuditDecision, type AuditPolicy, type AuditStage } from '../../audit';
import type { AuthorizationAttributes } from '../../auth';
import type { ApiServerLimits } from '../../limits';
import type { ApiResponse } from '../../machinery/api-handler';
import { parseJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import { isApiError, type Status } from '../../machinery/status';
import { parseYaml } from '../../machinery/yaml';
import { isProtobuf, parseProtobuf, type BuiltinTypes } from '../../schema';
import { authorizationAttributes } from './authorization';
import type { ApiMetrics } from './metrics';
import { observedBody } from './observed-body';
import type { Handler, RequestContext } from '../request-context';
import { isLongRunning } from '../request-info';

/** An audit log. */
export interface AuditLog {
  readonly policy: AuditPolicy;
  /** Takes a line without its end; false if it was lost. */
  readonly write: (line: string) => boolean;
}

/** What the stage is made of. */
export interface AuditParts {
  readonly clock: Clock;
  readonly limits: ApiServerLimits;
  readonly metrics: ApiMetrics;
  readonly auditLog: AuditLog | undefined;
}

/** Runs the rest of the way and writes it down. */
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
  const audit = new RequestAudit(parts, context, { attributes, decision });
  audit.log('RequestReceived');
  try {
    return audit.following(await next(context));
  } catch (error) {
    if (isApiError(error)) audit.log('ResponseComplete', error.status);
    else audit.log('Panic', { status: 'Failure', reason: 'InternalError', code: 500 });
    throw error;
  }
}

const STATUS_KIND = { group: '', version: 'v1', kind: 'Status' };

/** Bytes that are kept as long as they are not too many. */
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

  /** The object in it, if it is one. */
  parsed(mediaType: string | undefined, types: BuiltinTypes): Json | undefined {
    if (this.#chunks.length === 0) return undefined;
    const bytes = Buffer.concat(this.#chunks);
    const parseText = /yaml/.test(mediaType ?? '') ? parseYaml : parseJson;
    const parsed = isProtobuf(bytes) ? parseProtobuf(types, STATUS_KIND, bytes) : parseText(bytes);
    return parsed.kind === 'parsed' ? parsed.value : undefined;
  }
}

/** One request that is written down. */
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

  /** The same answer, written down when its last byte was taken. */
  following(response: ApiResponse): ApiResponse {
    const { status: code, headers, body } = response;
    const isWatch = isLongRunning(this.#context.info);
    const keep = (chunk: Uint8Array): void => {
      if (this.#decision.level === 'RequestResponse' && !isWatch) this.#response.add(chunk);
    };
    const onEnd = (): void =>
      this.log('ResponseComplete', { code }, headers['content-type']?.toString());
    if (body instanceof Uint8Array) {
      keep(body);
      onEnd();
      return response;
    }
    if (isWatch) this.log('ResponseStarted', { code });
    return { ...response, body: observedBody(body, { onChunk: keep, onEnd }) };
  }

  /** Writes a line, unless the policy leaves this stage out. */
  log(stage: AuditStage, responseStatus?: Partial<Status>, responseType?: string): void {
    if (this.#decision.omitStages.includes(stage)) return;
    const { clock, metrics, auditLog } = this.#parts;
    const { request, record, auditId } = this.#context;
    const query = request.query.toString();
    const facts = {
      ...{ stage, auditId, responseStatus },
      requestUri: query === '' ? request.path : `${request.path}?${query}`,
      attributes: this.#attributes,
      impersonatedUser: record.impersonatedUser,
      objectName: record.objectName,
      sourceIp: request.remoteAddress,
      userAgent: request.headers['user-agent'],
      receivedMs: this.#receivedMs,
      stageMs: clock.wallMs(),
      requestObject: this.#decision.level === 'Metadata' ? undefined : record.requestObject,
      responseObject: this.#response.parsed(responseType, this.#context.types),
      annotations: this.#response.isTruncated
        ? { ...record.annotations, 'audit.k8s.io/truncated': 'true' }
        : record.annotations,
    };
    const isWritten = auditLog.write(auditEventLine(facts, this.#decision));
    (isWritten ? metrics.auditEvents : metrics.auditErrors).increment();
  }
}
