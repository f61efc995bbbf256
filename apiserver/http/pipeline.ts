/**
 * The way of every request, in K66's order. Each stage is a function of its own that answers or
 * hands on; a failure answers in that stage's form and nothing after it runs.
 *
 *   measure → panic guard → audit id → request info → shutdown gate → deadline → compression
 *   → authentication → audit → impersonation → injected faults → rate limiting → authorization
 *   → router (decoding, admission, store)
 */
import type { Clock } from '../../base/ports/clock';
import { CommonDeadline } from '../../base/async/common-deadline';
import { sharedAbortController } from '../../base/async/shared-abort';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import { authenticate, impersonationOf, type Authenticator, type Authorizer } from '../auth';
import type { ApiServerLimits } from '../limits';
import type { ApiHandler, ApiRequest, ApiResponse } from '../machinery/api-handler';
import {
  badRequest,
  forbidden,
  internalError,
  isApiError,
  timeout,
  unauthorized,
  type ApiError,
} from '../machinery/status';
import { newUid } from '../registry';
import type { BuiltinTypes } from '../schema';
import { audited, type AuditLog } from './filters/audit-stage';
import { authorizationAttributes, demand, refusal } from './filters/authorization';
import { acceptsGzip, compressed } from './filters/compress';
import { isProbe } from './endpoints/health';
import { InFlight, type InFlightParts } from './filters/in-flight';
import { RequestMeter, targetLabels } from './filters/measure';
import { userLabel, type ApiMetrics } from './filters/metrics';
import { isLongRunning, requestInfoOf } from './request-info';
import type { Handler, Interceptor, OpenContext, RequestContext } from './request-context';
import { newRequestRecord } from './filters/request-record';
import { errorResponse, textResponse, withHeaders } from './encoding/respond';
import { StorePatience } from './filters/store-patience';
import { Warnings } from './encoding/warnings';

/** What the stages are made of. */
export interface PipelineParts extends InFlightParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: ApiMetrics;
  readonly limits: ApiServerLimits;
  readonly types: BuiltinTypes;
  readonly authenticators: readonly Authenticator[];
  readonly allowAnonymous: boolean;
  readonly authorizer: Authorizer;
  readonly auditLog: AuditLog | undefined;
  readonly interceptor: Interceptor;
  /** Whether a request comes too late (K41). */
  readonly isShuttingDown: (request: ApiRequest) => boolean;
  /** Whether a resource and its subresource are served: other names become no metric labels. */
  readonly isKnown: (info: RequestContext['info']) => boolean;
  /** For how long the store has answered nobody though somebody waits for it. */
  readonly storeSilentMs: () => number;
}

interface TimedParts extends PipelineParts {
  readonly common: CommonDeadline;
  readonly patience: StorePatience;
}

/** A stage: answers, or awaits `next` with the context, in which it may fill in what it learnt. */
type Stage = (context: OpenContext, next: Handler) => Promise<ApiResponse>;

const NOBODY: RequestContext['user'] = { name: '', uid: '', groups: [], extra: {} };

const NOT_AUTHORIZED: RequestContext['authorize'] = () =>
  Promise.reject(forbidden({ group: '', resource: '' }, '', 'not authorized'));

/** The whole way; `router` is where it leads. */
export function pipeline(parts: PipelineParts, router: Handler): ApiHandler {
  const meter = new RequestMeter(parts);
  const inFlight = new InFlight(parts);
  const { clock, limits, storeSilentMs } = parts;
  const timed = {
    ...parts,
    common: new CommonDeadline(clock, limits.requestTimeoutMs),
    patience: new StorePatience(clock, limits.storeSilenceMsMax, storeSilentMs),
  };
  const stages: readonly Stage[] = [
    (context, next) => meter.serve(context, next),
    (context, next) => guardPanics(parts, context, next),
    (context, next) => shutdownGate(parts, context, next),
    (context, next) => deadline(timed, context, next),
    compression,
    (context, next) => authentication(parts, context, next),
    (context, next) => audited(parts, context, next),
    (context, next) => impersonation(parts, context, next),
    (context, next) => parts.interceptor.intercept(context, next),
    (context, next) => inFlight.serve(context, next),
    (context, next) => authorization(parts, context, next),
  ];
  const run = stages.reduceRight<Handler>(
    (next, stage) => (context) => stage(context, next),
    router,
  );
  return async (request) => {
    const context = newContext(parts, request);
    const response = await run(context);
    // The literal fields come first: on Node 20, adding fields after a leading spread is slow.
    const headers = {
      'audit-id': context.auditId,
      'cache-control': 'no-cache, private',
      ...response.headers,
    };
    const complete = { ...response, headers };
    const warning = context.warnings.headers();
    return warning.length === 0 ? complete : withHeaders(complete, { warning });
  };
}

/** The audit id (a given one is kept) and what the request is about. */
function newContext({ random, limits, types }: PipelineParts, request: ApiRequest): OpenContext {
  const given = request.headers['audit-id'] ?? '';
  return {
    request,
    info: requestInfoOf(request),
    types,
    auditId: /^[\w.-]{1,64}$/.test(given) ? given : newUid(random),
    warnings: new Warnings(limits.warningBytesMax),
    record: newRequestRecord(),
    user: NOBODY,
    authorize: NOT_AUTHORIZED,
    signal: request.signal,
    freshness: undefined,
    tapWatch: undefined,
  };
}

/**
 * One request's bug must not end the watches of all others: here alone a failed assertion becomes
 * an answer. It is logged with its stack; the store's own invariants are checked in its process.
 */
async function guardPanics(
  { logger }: PipelineParts,
  context: RequestContext,
  next: Handler,
): Promise<ApiResponse> {
  try {
    return await next(context);
  } catch (error) {
    if (isApiError(error)) return failed(context, error);
    // Who has gone is not waiting, and what ended for want of a reader did not fail.
    if (context.request.signal.aborted) return failed(context, timeout());
    const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
    logger.error('a request failed unexpectedly', {
      method: context.request.method,
      path: context.info.path,
      auditId: context.auditId,
      cause,
    });
    const message = `the request failed unexpectedly, see the log of the API server for audit id ${context.auditId}`;
    return failed(context, internalError(message, error));
  }
}

function failed(context: RequestContext, error: ApiError): ApiResponse {
  context.record.error = error;
  return errorResponse(context, error);
}

/** K41: a server that stops takes nothing new, but says until the end how it is. */
function shutdownGate(
  { isShuttingDown }: PipelineParts,
  context: RequestContext,
  next: Handler,
): Promise<ApiResponse> {
  const { path } = context.info;
  if (!isShuttingDown(context.request) || isProbe(path) || path === '/metrics')
    return next(context);
  const text = 'The apiserver is shutting down, please try again later.';
  const headers = { 'retry-after': '5', connection: 'close' };
  return Promise.resolve(textResponse(429, text, headers));
}

/** K41: an answer within the time allowed, or 504; work that goes on is no longer waited for. */
async function deadline(
  { clock, limits, metrics, isKnown, common, patience }: TimedParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  if (isLongRunning(context.info)) return next(context);
  const askedMs = requestedTimeoutMs(context) ?? Infinity;
  const own = askedMs < limits.requestTimeoutMs ? new CommonDeadline(clock, askedMs) : common;
  // Deriving a signal costs a third of a GET on Node.js 20, and a GET has no write to cancel.
  const { abort, release } = context.info.verb === 'get' ? NO_CANCELLATION : cancellable(context);
  let expire = abort;
  const answer = new Promise<ApiResponse>((resolve, reject) => {
    expire = () => {
      const target = targetLabels(context.info, isKnown(context.info)).slice(0, 4);
      metrics.terminations.increment([...target, 'apiserver', '504']);
      reject(timeout());
      abort();
    };
    next(context).then(resolve, reject);
  });
  const due = own.begin(expire);
  const endPatience = patience.begin(expire);
  try {
    return await answer;
  } finally {
    own.end(due);
    endPatience();
    release();
  }
}

interface Cancellation {
  readonly abort: () => void;
  /** Stops following the client's signal. */
  readonly release: () => void;
}

const NO_CANCELLATION: Cancellation = { abort: () => undefined, release: () => undefined };

/** Replaces the context's signal with one that the deadline can abort, as well as the client. */
function cancellable(context: OpenContext): Cancellation {
  const { signal } = context.request;
  const controller = sharedAbortController();
  const abort = (): void => controller.abort();
  signal.addEventListener('abort', abort, { once: true });
  context.signal = controller.signal;
  return { abort, release: () => signal.removeEventListener('abort', abort) };
}

/** Outside of the audit, which writes down what the answer says. */
function compression(context: RequestContext, next: Handler): Promise<ApiResponse> {
  const isRead = context.info.verb === 'get' || context.info.verb === 'list';
  return isRead && acceptsGzip(context.request) ? next(context).then(compressed) : next(context);
}

/** K38: `timeout=32s`, `1m30s`, `500ms`; nothing and zero mean the server's own limit. */
function requestedTimeoutMs(context: RequestContext): number | undefined {
  const text = context.request.query.get('timeout') ?? '';
  if (text === '' || text === '0') return undefined;
  if (!/^(\d+(\.\d+)?(ms|s|m|h))+$/.test(text)) {
    throw badRequest('invalid timeout specified in the request URL');
  }
  let ms = 0;
  for (const [, amount, , unit] of text.matchAll(/(\d+(\.\d+)?)(ms|s|m|h)/g)) {
    ms += Number(amount) * (UNITS_MS[unit ?? ''] ?? 0);
  }
  return ms === 0 ? undefined : ms;
}

const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/** K67: the first method that knows the credential decides; a wrong one is 401. */
async function authentication(
  parts: PipelineParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  const user = await authenticate(context.request, parts);
  parts.metrics.authentications.increment([user === undefined ? 'failure' : 'success']);
  // Who was refused is written down too.
  if (user === undefined) return audited(parts, context, () => Promise.reject(unauthorized()));
  parts.metrics.authenticatedUsers.increment([userLabel(user.name)]);
  context.record.user = user;
  context.user = user;
  return next(context);
}

/** K69: from here on the request is that of the user it names, if the one who asks may do so. */
function impersonation(
  { authorizer }: PipelineParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  const wanted = impersonationOf(context.request.headers, context.user);
  return wanted === undefined ? next(context) : impersonated(authorizer, wanted, context, next);
}

async function impersonated(
  authorizer: Authorizer,
  wanted: NonNullable<ReturnType<typeof impersonationOf>>,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  if (wanted === 'withoutUser') {
    throw internalError('requested groups, uid or extra without impersonating a user');
  }
  for (const attributes of wanted.demands) await demand(authorizer, attributes);
  context.record.impersonatedUser = wanted.user;
  context.user = wanted.user;
  return next(context);
}

/** K72: default deny. */
async function authorization(
  { authorizer, metrics }: PipelineParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  const attributes = authorizationAttributes(context);
  const { isAllowed, reason, authorizer: by } = await authorizer.authorize(attributes);
  metrics.authorizations.increment([isAllowed ? 'allowed' : 'denied']);
  if (by !== undefined) metrics.decisions.increment([by, by.toLowerCase(), 'allowed']);
  const { annotations } = context.record;
  annotations['authorization.k8s.io/decision'] = isAllowed ? 'allow' : 'forbid';
  annotations['authorization.k8s.io/reason'] = reason;
  if (!isAllowed) throw refusal(attributes, reason);
  context.authorize = (verb) => demand(authorizer, { ...attributes, verb });
  return next(context);
}
