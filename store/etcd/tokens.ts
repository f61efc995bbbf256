/**
 * Stateless auth tokens. A token names its user and creation time, and is signed with the
 * replicated secret and the user's password hash. Every member therefore accepts it at once, and
 * changing the password, deleting the user or disabling authentication revokes it everywhere.
 *
 *   user (base64url) . milliseconds since 1970 (base 36) . signature
 *
 * A token is valid for 300 s by default. As in etcd, each use starts that time again on the member
 * that sees it.
 */
import type { Clock } from '../../base/ports/clock';
import type { Credentials } from '../../base/ports/credentials';
import type { AuthTable } from '../auth';
import type { Identified } from '../wire';

const LIFETIME_MS = 300_000;

/** One kind of auth token. */
export interface TokenProvider {
  /** Issues a token for an existing user. */
  make(auth: AuthTable, user: string): string | Promise<string>;
  identify(auth: AuthTable, token: string): Identified;
  /** Does the slow work, if any, after which `identify` may accept the token. */
  verify?(token: string): Promise<void>;
}

interface UsedToken {
  readonly user: string;
  /** The secret that signed it. */
  readonly secret: string;
  usedMs: number;
}

/** Issues and verifies tokens, and tracks their last use on this member. */
export class Tokens implements TokenProvider {
  readonly #clock: Clock;
  readonly #credentials: Credentials;
  readonly #lifetimeMs: number;
  readonly #used = new Map<string, UsedToken>();

  constructor(clock: Clock, credentials: Credentials, lifetimeMs: number = LIFETIME_MS) {
    this.#lifetimeMs = lifetimeMs;
    this.#clock = clock;
    this.#credentials = credentials;
  }

  make(auth: AuthTable, user: string): string {
    const text = `${Buffer.from(user).toString('base64url')}.${this.#clock.wallMs().toString(36)}`;
    return `${text}.${this.#credentials.sign(text, secretOf(auth, user))}`;
  }

  identify(auth: AuthTable, token: string): Identified {
    const user = this.#userOf(auth, token);
    return user === undefined ? 'invalidAuthToken' : { user, authRevision: auth.revision };
  }

  /** The token's user; undefined if it is invalid or has expired. */
  #userOf(auth: AuthTable, token: string): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const used = this.#used.get(token);
    if (used === undefined || this.#isOver(used, nowMs)) return this.#firstUse(auth, token, nowMs);
    if (used.secret !== secretOf(auth, used.user)) return undefined;
    used.usedMs = nowMs;
    return used.user;
  }

  #firstUse(auth: AuthTable, token: string, nowMs: number): string | undefined {
    const [name = '', madeAt = '', signature = '', ...more] = token.split('.');
    const user = Buffer.from(name, 'base64url').toString();
    // A user without a password gets no token, and has no hash to keep a signature secret.
    if (more.length > 0 || (auth.users.get(user)?.passwordHash ?? '') === '') return undefined;
    const ageMs = this.#clock.wallMs() - Number.parseInt(madeAt, 36);
    // Members' clocks differ, so the creation time may be in the future.
    if (!(Math.abs(ageMs) < this.#lifetimeMs)) return undefined;
    const secret = secretOf(auth, user);
    if (!this.#credentials.isSigned(`${name}.${madeAt}`, secret, signature)) return undefined;
    for (const [each, used] of this.#used) if (this.#isOver(used, nowMs)) this.#used.delete(each);
    this.#used.set(token, { user, secret, usedMs: nowMs });
    return user;
  }

  #isOver({ usedMs }: UsedToken, nowMs: number): boolean {
    return nowMs - usedMs >= this.#lifetimeMs;
  }
}

function secretOf({ tokenSecret, users }: AuthTable, user: string): string {
  return `${tokenSecret} ${users.get(user)?.passwordHash ?? ''}`;
}
