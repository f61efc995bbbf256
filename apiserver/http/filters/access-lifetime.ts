/**
 * Ends a long-running request with the token that opened it (K67). A watch ends as at its timeout,
 * so its client resumes it with the token that it has then.
 */
import { childSignal } from '../../../base/async/child-signal';
import type { Cancel, Clock } from '../../../base/ports/clock';
import { identify, type Authenticator } from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import type { Handler, OpenContext } from '../request-context';
import { observedBody } from './observed-body';

/** Nothing announces that an account was deleted, or that a webhook now rejects a token. */
const RECHECK_MS = 10_000;

interface Parts {
  readonly clock: Clock;
  readonly authenticators: readonly Authenticator[];
}

/** Serves a request whose token is valid until `expiresMs` at most. */
export async function whileTokenLasts(
  parts: Parts,
  context: OpenContext,
  expiresMs: number,
  next: Handler,
): Promise<ApiResponse> {
  const { clock } = parts;
  const { signal, end } = childSignal(context.signal);
  let cancel: Cancel | undefined;
  const wait = (): void => {
    if (signal.aborted) return;
    const leftMs = expiresMs - clock.wallMs();
    cancel = leftMs <= RECHECK_MS ? clock.after(Math.max(0, leftMs), end) : recheckLater();
  };
  const recheckLater = (): Cancel =>
    clock.after(RECHECK_MS, () => {
      wait();
      // A token that cannot be checked would not open a new request either.
      identify(context.request, parts.authenticators).then(({ kind }) => {
        if (kind !== 'user') end();
      }, end);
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
