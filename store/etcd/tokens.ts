/**
 * Stateless auth tokens, which every member accepts at once.
 *
 *   user (base64url) . milliseconds since 1970 (base 36) ~ the member's signature . MAC
 *
 * The MAC's key is the replicated secret and the user's password hash, so changing the password,
 * deleting the user or disabling authentication revokes the token everywhere. A backup reveals that
 * key, and only the signature prevents forgery.
 *
 * A token is valid for 300 s by default. As in etcd, each use starts that time again on the member
 * that sees it.
 */
import type { Clock } from '../../base/ports/clock';
import type { Credentials } from '../../base/ports/credentials';
import type { AuthTable } from '../auth';
import { MemberKeys, type Identified } from '../wire';
import type { ServedMember } from './served-member';
import { TokenDeadlines } from './token-deadlines';

const LIFETIME_MS = 300_000;
/**
 * No alarm stops logins, so this bounds their memory, at about 16 MiB. The token that was unused
 * for longest is forgotten, and then lasts only its lifetime from its creation.
 */
export const USED_TOKENS_MAX = 32_768;

/** One kind of auth token. */
export interface TokenProvider {
  /** Issues a token for an existing user. */
  make(auth: AuthTable, user: string): string | Promise<string>;
  identify(auth: AuthTable, token: string): Identified;
  /** Whether a token is past an end that no use extends. */
  hasExpired?(token: string): boolean;
  /** Does the slow work, if any, after which `identify` may accept the token. */
  verify?(token: string): Promise<void>;
}

type Issuer = Pick<ServedMember, 'clock' | 'credentials' | 'keys' | 'memberId' | 'tokenTtlMs'>;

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
  readonly #keys: MemberKeys;
  readonly #lifetimeMs: number;
  /** In the order of their last use. */
  readonly #used = new Map<string, UsedToken>();
  /** For the first use of a token. */
  readonly #deadlines: TokenDeadlines;

  constructor({ clock, credentials, keys, memberId, tokenTtlMs = LIFETIME_MS }: Issuer) {
    this.#keys = keys ?? new MemberKeys(credentials, { memberId, incarnation: 0 });
    this.#lifetimeMs = tokenTtlMs;
    this.#clock = clock;
    this.#deadlines = new TokenDeadlines(clock);
    this.#credentials = credentials;
  }

  make(auth: AuthTable, user: string): string {
    const text = `${Buffer.from(user).toString('base64url')}.${this.#clock.wallMs().toString(36)}`;
    const signed = `${text}~${this.#keys.sign(text)}`;
    const token = `${signed}.${this.#credentials.sign(signed, secretOf(auth, user))}`;
    return this.#deadlines.issued(token, this.#lifetimeMs);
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
    this.#noteUse(token, used, nowMs);
    return used.user;
  }

  #firstUse(auth: AuthTable, token: string, nowMs: number): string | undefined {
    const [name = '', middle = '', mac = '', ...more] = token.split('.');
    const [madeAt = '', signature = ''] = middle.split('~');
    const user = Buffer.from(name, 'base64url').toString();
    // A user without a password gets no token, and has no hash to keep a MAC secret.
    if (more.length > 0 || (auth.users.get(user)?.passwordHash ?? '') === '') return undefined;
    const ageMs = this.#clock.wallMs() - Number.parseInt(madeAt, 36);
    // Members' clocks differ, so the creation time may be in the future.
    if (!(-ageMs < this.#lifetimeMs)) return undefined;
    const secret = secretOf(auth, user);
    if (!this.#credentials.isSigned(`${name}.${middle}`, secret, mac)) return undefined;
    if (!this.#keys.isSigned(`${name}.${madeAt}`, signature)) return undefined;
    if (this.#deadlines.hasEnded(token, this.#lifetimeMs - Math.max(0, ageMs))) return undefined;
    for (const [each, used] of this.#used) {
      if (this.#used.size < USED_TOKENS_MAX && !this.#isOver(used, nowMs)) break;
      this.#used.delete(each);
    }
    this.#noteUse(token, { user, secret, usedMs: nowMs }, nowMs);
    return user;
  }

  #noteUse(token: string, used: UsedToken, nowMs: number): void {
    used.usedMs = nowMs;
    this.#used.delete(token);
    this.#used.set(token, used);
  }

  #isOver({ usedMs }: UsedToken, nowMs: number): boolean {
    return nowMs - usedMs >= this.#lifetimeMs;
  }
}

function secretOf({ tokenSecret, users }: AuthTable, user: string): string {
  return `${tokenSecret} ${users.get(user)?.passwordHash ?? ''}`;
}
