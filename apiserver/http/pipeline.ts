/**
 * The request pipeline, in the order of K66. Each stage either responds or calls the next one. A
 * failing stage produces its own error response, and no later stage runs.
 *
 *   measure → panic guard → audit id → request info → shutdown gate → deadline → compression
 *   → authentication → audit → impersonation → injected faults → priority and fairness
 *   → authorization → router (decoding, admission, store)
 */
import { LRUCache } from '../../base/bundled/lru-cache';
import type { Flow, Level } from '../../base/async/scheduler';
import type { Clock } from '../../base/ports/clock';
import { CommonDeadline } from '../../base/async/common-deadline';
import { sharedAbortController } from '../../base/async/shared-abort';
import { InvalidTokenLog } from '../../base/invalid-token-log';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import {
  bearerToken,
  identify,
  impersonationOf,
  userOf,
  type Authenticator,
  type Authorizer,
} from '../auth';
import type { ApiServerLimits } from '../limits';
import type { ApiHandler, ApiRequest, ApiResponse } from '../machinery/api-handler';
import {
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
import { RequestMeter } from './filters/measure';
import { targetLabels } from './filters/request-labels';
import { userLabel, type ApiMetrics } from './filters/metrics';
import { FlowControl, type FlowControlParts } from './flow-control/flow-control';
import { isLongRunning, requestInfoOf } from './request-info';
import { requestedTimeoutMs } from './requested-timeout';
import type { Handler, Interceptor, OpenContext, RequestContext } from './request-context';
import { newRequestRecord } from './filters/request-record';
import { errorResponse, textResponse, withHeaders } from './encoding/respond';
import { StoreSilence } from './filters/store-silence';
import { whileAccessLasts } from './filters/access-lifetime';
import { Warnings } from './encoding/warnings';

export interface PipelineParts extends FlowControlParts {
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
  /** Waits for the requests that have begun and not ended. */
  readonly shutdown: { beginRequest(): void; endRequest(): void };
  /** Whether to reject a request because the server is shutting down (K41). */
  readonly isShuttingDown: (request: ApiRequest) => boolean;
  /** Whether a resource and its subresource are served: other names become no metric labels. */
  readonly isKnown: (info: RequestContext['info']) => boolean;
  /** Time without a store response while requests are pending. */
  readonly storeSilentMs: () => number;
}

interface TimedParts extends PipelineParts {
  /** The deadlines of all requests with the same timeout. */
  readonly deadlines: (timeoutMs: number) => CommonDeadline;
  readonly storeSilence: StoreSilence;
  readonly invalidTokens: InvalidTokenLog;
}

/** A stage either responds, throws or calls `next`. It may fill in fields of the context. */
type Stage = (parts: TimedParts, context: OpenContext, next: Handler) => Promise<ApiResponse>;

const UNAUTHENTICATED: RequestContext['user'] = { name: '', uid: '', groups: [], extra: {} };

const NOT_AUTHORIZED: RequestContext['authorize'] = () =>
  Promise.reject(forbidden({ group: '', resource: '' }, '', 'not authorized'));

/** The level of requests that no stage has classified. */
const UNCLASSIFIED: Level = { name: 'requests', weight: 100 };

/** Clients use few different timeouts. An evicted one's timer still serves its requests. */
const TIMEOUTS_MAX = 32;

/** Builds the request pipeline, with `router` as its last stage. */
export function pipeline(parts: PipelineParts, router: Handler): ApiHandler {
  const meter = new RequestMeter(parts);
  const flowControl = new FlowControl(parts);
  const { clock, limits, storeSilentMs } = parts;
  const deadlines = new LRUCache<number, CommonDeadline>({
    max: TIMEOUTS_MAX,
    memoMethod: (timeoutMs) => new CommonDeadline(clock, timeoutMs),
  });
  const timed = {
    ...parts,
    deadlines: (timeoutMs: number) => deadlines.memo(timeoutMs),
    storeSilence: new StoreSilence(clock, limits.storeSilenceMsMax, storeSilentMs),
    invalidTokens: new InvalidTokenLog(clock, parts.logger),
  };
  const stages: readonly Stage[] = [
    shutdownGate,
    deadline,
    compression,
    authentication,
    ...(parts.auditLog === undefined ? [] : [audited]),
    impersonation,
    ({ interceptor }, context, next) => interceptor.intercept(context, next),
    (_, context, next) => flowControl.serve(context, next),
    authorization,
  ];
  const unclassified = parts.scheduler.flow(UNCLASSIFIED, '');
  const run = stages.reduceRight<Handler>(
    (next, stage) => (context) => stage(timed, context, next),
    router,
  );
  return async (request) => {
    const context = newContext(parts, request, request.flow ?? unclassified);
    const startMs = clock.monotonicMs();
    let response: ApiResponse;
    parts.shutdown.beginRequest();
    try {
      response = await run(context);
    } catch (error) {
      context.record.error = failureOf(parts, context, error);
      response = errorResponse(context, context.record.error);
    } finally {
      parts.shutdown.endRequest();
    }
    return withCommonHeaders(
      context,
      meter.record(context, response, clock.monotonicMs() - startMs),
    );
  };
}

function withCommonHeaders(
  { auditId, warnings, flowHeaders }: RequestContext,
  response: ApiResponse,
): ApiResponse {
  const headers = {
    'audit-id': auditId,
    'cache-control': 'no-cache, private',
    ...response.headers,
    ...flowHeaders,
  };
  const complete = { ...response, headers };
  const warning = warnings.headers();
  return warning.length === 0 ? complete : withHeaders(complete, { warning });
}

/** Creates a request's context. A valid `Audit-Id` from the client is kept. */
function newContext(
  { random, limits, types }: PipelineParts,
  request: ApiRequest,
  flow: Flow,
): OpenContext {
  const given = request.headers['audit-id'];
  return {
    request,
    info: requestInfoOf(request),
    types,
    auditId: given !== undefined && /^[\w.-]{1,64}$/.test(given) ? given : newUid(random),
    warnings: new Warnings(limits.warningBytesMax),
    record: newRequestRecord(),
    user: UNAUTHENTICATED,
    authorize: NOT_AUTHORIZED,
    furtherVerb: undefined,
    signal: request.signal,
    flow,
    keepSeat: undefined,
    flowHeaders: undefined,
    freshness: undefined,
    tapWatch: undefined,
    observeWrite: undefined,
    gateWrite: undefined,
  };
}

/**
 * What the client is told of an error. Only the pipeline catches a failed assertion, because a
 * bug in one request must not end all other clients' watches. The error is logged with its stack.
 * The store checks its own invariants in its own process.
 */
function failureOf({ logger }: PipelineParts, context: RequestContext, error: unknown): ApiError {
  if (isApiError(error)) return error;
  const { request, info, auditId } = context;
  const { method } = request;
  // The client has disconnected, so the error is a cancellation and not a server fault.
  if (request.signal.aborted) return timeout();
  const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
  logger.error('a request failed unexpectedly', { method, path: info.path, auditId, cause });
  const message = `the request failed unexpectedly, see the log of the API server for audit id ${auditId}`;
  return internalError(message, error);
}

/** During shutdown, rejects new requests but still serves probes and metrics (K41). */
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

/** Responds with 504 if the request exceeds its timeout, and stops waiting for its work (K41). */
function deadline(
  { limits, metrics, isKnown, deadlines, storeSilence }: TimedParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  if (isLongRunning(context.info)) return next(context);
  const askedMs = requestedTimeoutMs(context) ?? Infinity;
  const own = deadlines(Math.min(askedMs, limits.requestTimeoutMs));
  // Deriving a signal takes time, and a GET has no write to cancel.
  const needsSignal = context.info.verb !== 'get' && context.request.abortsOnTimeout !== true;
  const { abort, release } = needsSignal ? cancellable(context) : NO_CANCELLATION;
  return new Promise((resolve, reject) => {
    const end = <Outcome>(settle: (outcome: Outcome) => void, outcome: Outcome): void => {
      own.end(due);
      endSilenceCheck();
      release();
      settle(outcome);
    };
    const expire = (): void => {
      metrics.terminations.increment([...targetLabels(context, isKnown(context.info)), '504']);
      // As in Kubernetes, whose timeout filter discards the headers of later filters.
      context.flowHeaders = undefined;
      end(reject, timeout());
      abort();
    };
    const due = own.begin(expire);
    const endSilenceCheck = storeSilence.begin(expire);
    const fail = (error: unknown): void => end(reject, error);
    try {
      next(context).then((response) => end(resolve, response), fail);
    } catch (error) {
      fail(error);
    }
  });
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

/** Runs outside the audit stage, which needs the uncompressed response. */
function compression(_: unknown, context: RequestContext, next: Handler): Promise<ApiResponse> {
  const isRead = context.info.verb === 'get' || context.info.verb === 'list';
  return isRead && acceptsGzip(context.request) ? next(context).then(compressed) : next(context);
}

/** The first authenticator that recognizes the credential decides; a bad one gets 401 (K67). */
async function authentication(
  parts: TimedParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  const result = await identify(context.request, parts.authenticators);
  const user = userOf(result, context.request, parts);
  const invalidToken = user === undefined ? bearerToken(context.request) : undefined;
  const failure = invalidToken !== undefined || result.kind === 'rejected' ? 'error' : 'failure';
  parts.metrics.authentications.increment([user === undefined ? failure : 'success']);
  if (invalidToken !== undefined) {
    const reason = result.kind === 'rejected' ? result.reason : undefined;
    // A webhook's reason may quote the token.
    const cause = reason?.includes(invalidToken) === false && { reason };
    parts.invalidTokens.note(context.request.remoteAddress, { auditId: context.auditId, ...cause });
  }
  // Failed authentications are audited too.
  if (user === undefined) return audited(parts, context, () => Promise.reject(unauthorized()));
  parts.metrics.authenticatedUsers.increment([userLabel(user.name)]);
  context.record.user = user;
  context.user = user;
  if (!isLongRunning(context.info)) return next(context);
  const expiresMs = result.kind === 'user' ? result.expiresMs : undefined;
  return whileAccessLasts(parts, context, expiresMs, next);
}

/** Replaces the user with the impersonated one, if the caller has permission (K69). */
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

/** Denies any request that the authorizer does not allow (K72). */
async function authorization(
  { authorizer, metrics }: PipelineParts,
  context: OpenContext,
  next: Handler,
): Promise<ApiResponse> {
  const attributes = authorizationAttributes(context);
  const decision = await authorizer.authorize(attributes, context.signal);
  const { isAllowed, reason, failure, authorizer: by } = decision;
  const refused = decision.isDenied === true ? 'denied' : 'no-opinion';
  metrics.authorizations.increment([isAllowed ? 'allowed' : failure ? 'error' : refused]);
  if (by !== undefined) metrics.decisions.increment([by, by.toLowerCase(), 'allowed']);
  const { annotations } = context.record;
  annotations['authorization.k8s.io/decision'] = isAllowed ? 'allow' : 'forbid';
  annotations['authorization.k8s.io/reason'] = reason;
  if (!isAllowed) throw failure ? internalError(failure) : refusal(attributes, reason);
  context.authorize = (verb) => {
    context.furtherVerb = verb;
    return demand(authorizer, { ...attributes, verb });
  };
  return next(context);
}
