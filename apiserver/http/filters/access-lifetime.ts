/**
 * Ends a long-running request with the token or the permission that opened it (K67, K72). A watch
 * ends as at its timeout, so its client resumes it with the token that it has then.
 */
import { childSignal } from '../../../base/async/child-signal';
import type { Cancel, Clock } from '../../../base/ports/clock';
import {
  identify,
  impersonationOf,
  WELL_KNOWN,
  type AuthenticationResult,
  type Authenticator,
  type Authorizer,
  type UserInfo,
} from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import type { Handler, OpenContext } from '../request-context';
import { authorizationAttributes } from './authorization';
import { observedBody } from './observed-body';

/** Nothing announces that an account was deleted, or that a webhook has changed its mind. */
const RECHECK_MS = 10_000;

interface Parts {
  readonly clock: Clock;
  readonly authenticators: readonly Authenticator[];
  readonly authorizer: Authorizer;
}

/** Serves an authenticated request. `expiresMs` is undefined unless its credential can end. */
export async function whileAccessLasts(
  parts: Parts,
  context: OpenContext,
  expiresMs: number | undefined,
  next: Handler,
): Promise<ApiResponse> {
  const { clock } = parts;
  const { user: caller, request } = context;
  const isMaster = caller.groups.includes(WELL_KNOWN.mastersGroup);
  const isPermanent = isMaster && impersonationOf(request.headers, caller) === undefined;
  if (isPermanent && expiresMs === undefined) return next(context);
  const { signal, end } = childSignal(context.signal);
  let cancel: Cancel | undefined;
  const wait = (): void => {
    if (signal.aborted) return;
    const leftMs = (expiresMs ?? Infinity) - clock.wallMs();
    cancel = leftMs <= RECHECK_MS ? clock.after(Math.max(0, leftMs), end) : recheckLater();
  };
  const recheckLater = (): Cancel =>
    clock.after(RECHECK_MS, () => {
      wait();
      isRevoked(parts.authorizer, context, caller).then((isSo) => isSo && end(), end);
      if (expiresMs === undefined) return;
      identify(request, parts.authenticators).then((result) => isWithdrawn(result) && end(), end);
    });
  signal.addEventListener('abort', () => cancel?.(), { once: true });
  context.signal = signal;
  wait();
  try {
    const response = await next(context);
    if (response.body instanceof Uint8Array) {
      end();
      return response;
    }
    const body = observedBody(response.body, { onChunk: () => undefined, onEnd: end });
    return { ...response, body };
  } catch (error) {
    end();
    throw error;
  }
}

/** Whether the token was found to be invalid. A webhook's outage must not end every session. */
function isWithdrawn(result: AuthenticationResult): boolean {
  return result.kind === 'rejected' ? result.isUndecided !== true : result.kind === 'notMine';
}

/** Whether the request would be denied now. A webhook's outage must not end every watch. */
async function isRevoked(
  authorizer: Authorizer,
  context: OpenContext,
  caller: UserInfo,
): Promise<boolean> {
  const wanted = impersonationOf(context.request.headers, caller);
  const { user, demands } = typeof wanted === 'object' ? wanted : { user: caller, demands: [] };
  const own = { ...authorizationAttributes(context), user };
  const further = context.furtherVerb === undefined ? [] : [{ ...own, verb: context.furtherVerb }];
  for (const attributes of [...demands, own, ...further]) {
    const { isAllowed, failure } = await authorizer.authorize(attributes);
    if (!isAllowed && failure === undefined) return true;
  }
  return false;
}
