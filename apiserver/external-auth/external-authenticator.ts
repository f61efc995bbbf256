/**
 * The last authenticator of a server. It offers a bearer token to the identity providers, then to
 * the token webhook, and applies the `anonymous` section to a request without one.
 */
import { bearerToken, NOT_MINE, type AuthenticationResult, type Authenticator } from '../auth';
import type { ApiRequest } from '../machinery/api-handler';
import type { AuthenticationConfig } from './authentication-config';
import type { CallParts } from './issuer-keys';
import { JwtAuthenticator } from './jwt-authenticator';
import type { TokenWebhook } from './token-webhook';

interface Parts extends CallParts {
  readonly webhook: TokenWebhook | undefined;
  /** The audiences of this API. */
  readonly audiences: readonly string[];
}

/** Anyone can send a bad token, and must not flood the log that way. */
const LOG_INTERVAL_MS_MIN = 1_000;

/** Authenticates by the configuration that `use` was last given. */
export class ExternalAuthenticator implements Authenticator {
  readonly #parts: Parts;
  readonly #jwt: JwtAuthenticator;
  #anonymous: AuthenticationConfig['anonymous'];
  #loggedMs = -Infinity;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#jwt = new JwtAuthenticator(parts);
  }

  use({ issuers, anonymous }: AuthenticationConfig): void {
    this.#jwt.use(issuers);
    this.#anonymous = anonymous;
  }

  /** Stops following the providers' keys. */
  close(): void {
    this.#jwt.use([]);
  }

  authenticate(
    request: ApiRequest,
    audiences = this.#parts.audiences,
  ): Promise<AuthenticationResult> {
    const token = bearerToken(request);
    if (token !== undefined) return this.#identify(token, audiences);
    const { isEnabled = true, paths = [] } = this.#anonymous ?? {};
    const isOpen = isEnabled && (paths.length === 0 || paths.includes(request.path));
    return isOpen ? NOT_MINE : Promise.resolve({ kind: 'rejected' });
  }

  async #identify(token: string, wanted: readonly string[]): Promise<AuthenticationResult> {
    const { webhook, audiences: own, clock, logger } = this.#parts;
    // A provider's token is valid for this API alone, whatever its `aud` claim says.
    const isForApi = wanted.some((audience) => own.includes(audience));
    const first = await (isForApi ? this.#jwt.authenticate(token) : NOT_MINE);
    if (first.kind === 'user') return first;
    const second = await (webhook?.authenticate(token, wanted, own) ?? NOT_MINE);
    if (second.kind === 'user') return second;
    const reasons = [first, second].flatMap((each) =>
      each.kind === 'rejected' ? each.reason : [],
    );
    if (reasons.length === 0) return { kind: 'notMine' };
    const reason = reasons.join(', ');
    if (clock.monotonicMs() - this.#loggedMs >= LOG_INTERVAL_MS_MIN) {
      this.#loggedMs = clock.monotonicMs();
      logger.warn('rejected a bearer token', { reason });
    }
    return first.kind === 'rejected' ? { kind: 'rejected', reason } : second;
  }
}
