/** Authentication by the JWTs of identity providers (K94). A token's `iss` selects the provider. */
import { decodeJwt } from '../../base/bundled/jose';
import { LRUCache } from '../../base/bundled/lru-cache';
import type { AuthenticationResult } from '../auth';
import type { Json, JsonObject } from '../machinery/object';
import type { JwtIssuer } from './authentication-config';
import { TokenError } from './expressions';
import { IssuerKeys, type CallParts } from './issuer-keys';

/** How long an accepted token is not verified again, as in Kubernetes. Its expiry still counts. */
const ACCEPTED_MS = 10_000;
const ACCEPTED_BYTES_MAX = 8 * 1024 * 1024;
/** Allows for a provider whose clock is ahead, as in Kubernetes. Expiry has no leeway. */
const NOT_BEFORE_LEEWAY_MS = 60_000;

interface Provider extends JwtIssuer {
  readonly keys: IssuerKeys;
}

/** Recognizes the tokens of the configured issuers. */
export class JwtAuthenticator {
  readonly #parts: CallParts;
  /** By issuer URL. */
  #providers: ReadonlyMap<string, Provider> = new Map();
  readonly #accepted = new LRUCache<string, { result: AuthenticationResult; untilMs: number }>({
    maxSize: ACCEPTED_BYTES_MAX,
    sizeCalculation: (_, token) => token.length,
  });

  constructor(parts: CallParts) {
    this.#parts = parts;
  }

  /** Replaces the issuers. One whose source is unchanged keeps its keys, in case it is down. */
  use(issuers: readonly JwtIssuer[]): void {
    const before = [...this.#providers.values()];
    const providers = issuers.map((issuer) => {
      const source = JSON.stringify(issuer.source);
      const known = before.find((each) => JSON.stringify(each.source) === source);
      return { ...issuer, keys: known?.keys ?? new IssuerKeys(issuer.source, this.#parts) };
    });
    for (const { keys } of before) if (!providers.some((each) => each.keys === keys)) keys.close();
    this.#providers = new Map(providers.map((each) => [each.source.url, each]));
    this.#accepted.clear();
  }

  async authenticate(token: string): Promise<AuthenticationResult> {
    const { clock } = this.#parts;
    const known = this.#accepted.get(token);
    if (known !== undefined && clock.wallMs() < known.untilMs) return known.result;
    const providers = this.#providers;
    const claims = unverifiedClaims(token);
    const provider = providers.get(issuerOf(claims));
    if (provider === undefined) return { kind: 'notMine' };
    try {
      // These checks come first, so that a token that they reject causes no fetch.
      checkAudience(claims, provider);
      checkPeriod(claims, clock.wallMs());
      await provider.keys.verify(token, provider.algorithms);
      if (providers !== this.#providers) return await this.authenticate(token);
      const expiresMs = checkPeriod(claims, clock.wallMs());
      const result = { kind: 'user', user: provider.userOf(claims), expiresMs } as const;
      const untilMs = Math.min(expiresMs, clock.wallMs() + ACCEPTED_MS);
      this.#accepted.set(token, { result, untilMs });
      return result;
    } catch (error) {
      if (!(error instanceof TokenError)) throw error;
      return { kind: 'rejected', reason: `oidc: ${error.message}` };
    }
  }
}

/** Empty if the token is not a JWT. */
function unverifiedClaims(token: string): JsonObject {
  try {
    return decodeJwt<JsonObject>(token);
  } catch {
    return {};
  }
}

/** Google leaves the scheme out of some tokens, which Kubernetes accepts. */
function issuerOf({ iss }: JsonObject): string {
  if (iss === 'accounts.google.com') return `https://${iss}`;
  return typeof iss === 'string' ? iss : '';
}

function checkAudience({ aud }: JsonObject, { audiences }: JwtIssuer): void {
  if (audiences.some((audience) => [aud].flat().includes(audience))) return;
  throw new TokenError(`the audience is not one of ${audiences.join(', ')}`);
}

/** Returns when the token expires. */
function checkPeriod({ exp, nbf }: JsonObject, nowMs: number): number {
  const expiresMs = timeMs(exp);
  if (Number.isNaN(expiresMs)) throw new TokenError('the token has no expiry');
  if (expiresMs < nowMs) throw new TokenError('the token has expired');
  if (timeMs(nbf ?? 0) <= nowMs + NOT_BEFORE_LEEWAY_MS) return expiresMs;
  throw new TokenError('the token is not valid yet');
}

/** A time claim in milliseconds; NaN if it is no time. Some providers quote the number. */
function timeMs(seconds: Json | undefined): number {
  const isQuoted = typeof seconds === 'string' && /^\d+(\.\d+)?$/.test(seconds);
  return typeof seconds === 'number' || isQuoted ? Number(seconds) * 1000 : NaN;
}
