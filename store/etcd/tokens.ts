/**
 * Tokens of users who have given their password. Nothing of them is stored: a token names its user
 * and when it was made, and is signed with the secret that all members know, together with the hash
 * of the password. So every member takes it at once, and a new password, the end of the user or
 * switching authentication off ends it everywhere.
 *
 *   user (base64url) . milliseconds since 1970 (base 36) . signature
 *
 * It is good for 300 s, and on a member that sees it for 300 s after each use there, as in etcd.
 */
import type { Clock } from '../../base/ports/clock';
import type { Credentials } from '../../base/ports/credentials';
import type { AuthTable } from '../auth';

const LIFETIME_MS = 300_000;

interface UsedToken {
  readonly user: string;
  /** With what it was signed. */
  readonly secret: string;
  usedMs: number;
}

/** Makes tokens, and knows those that are in use here. */
export class Tokens {
  readonly #clock: Clock;
  readonly #credentials: Credentials;
  readonly #used = new Map<string, UsedToken>();

  constructor(clock: Clock, credentials: Credentials) {
    this.#clock = clock;
    this.#credentials = credentials;
  }

  /** A new one for a user of the table. */
  make(auth: AuthTable, user: string): string {
    const text = `${Buffer.from(user).toString('base64url')}.${this.#clock.wallMs().toString(36)}`;
    return `${text}.${this.#credentials.sign(text, secretOf(auth, user))}`;
  }

  /** Whose it is; undefined for one that is not good, or not any more. */
  userOf(auth: AuthTable, token: string): string | undefined {
    const nowMs = this.#clock.monotonicMs();
    const used = this.#used.get(token);
    if (used === undefined || isOver(used, nowMs)) return this.#firstUse(auth, token, nowMs);
    if (used.secret !== secretOf(auth, used.user)) return undefined;
    used.usedMs = nowMs;
    return used.user;
  }

  #firstUse(auth: AuthTable, token: string, nowMs: number): string | undefined {
    const [name = '', madeAt = '', signature = '', ...more] = token.split('.');
    const user = Buffer.from(name, 'base64url').toString();
    if (more.length > 0 || !auth.users.has(user)) return undefined;
    const ageMs = this.#clock.wallMs() - Number.parseInt(madeAt, 36);
    // Members have clocks of their own: it may seem to come from the future.
    if (!(Math.abs(ageMs) < LIFETIME_MS)) return undefined;
    const secret = secretOf(auth, user);
    if (!this.#credentials.isSigned(`${name}.${madeAt}`, secret, signature)) return undefined;
    for (const [each, used] of this.#used) if (isOver(used, nowMs)) this.#used.delete(each);
    this.#used.set(token, { user, secret, usedMs: nowMs });
    return user;
  }
}

function isOver({ usedMs }: UsedToken, nowMs: number): boolean {
  return nowMs - usedMs >= LIFETIME_MS;
}

function secretOf({ tokenSecret, users }: AuthTable, user: string): string {
  return `${tokenSecret} ${users.get(user)?.passwordHash ?? ''}`;
}
