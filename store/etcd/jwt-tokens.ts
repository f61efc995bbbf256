/**
 * etcd's JWTs, with the claims `username`, `revision` and `exp`. Whatever has the key can issue
 * them, be it a member, an etcd or another service.
 *
 * A member adds the claim `keelson_login`, which ties the token to the user's password in its own
 * cluster. Without that, a token could still administer the store after its password has changed.
 */
import type { Clock } from '../../base/ports/clock';
import type { Credentials } from '../../base/ports/credentials';
import type { AuthTable } from '../auth';
import type { Identified } from '../wire';
import { GrpcError } from './grpc';
import type { JwtOptions, ServedMember } from './served-member';
import { TokenDeadlines } from './token-deadlines';
import type { TokenProvider } from './tokens';

/** Beyond this, the oldest token is forgotten, and verified again at its next use. */
const VERIFIED_MAX = 16_384;

interface Claims {
  readonly user: string;
  readonly revision: number;
  readonly expiresMs: number;
  /** The claim `keelson_login`, if this cluster has issued the token. */
  readonly login: string | undefined;
}

type Issuer = Pick<ServedMember, 'clock' | 'credentials' | 'clusterId'>;

/** Issues tokens, and remembers the verified ones, since a call is identified several times. */
export class JwtTokens implements TokenProvider {
  readonly #clock: Clock;
  readonly #credentials: Credentials;
  readonly #clusterId: string;
  readonly #options: JwtOptions;
  readonly #verified = new Map<string, Claims>();
  readonly #deadlines: TokenDeadlines;

  constructor({ clock, credentials, clusterId }: Issuer, options: JwtOptions) {
    this.#credentials = credentials;
    this.#clusterId = clusterId;
    this.#clock = clock;
    this.#deadlines = new TokenDeadlines(clock);
    this.#options = options;
  }

  make(auth: AuthTable, username: string): Promise<string> {
    const { key, ttlMs } = this.#options;
    if (key.sign === undefined) {
      throw new GrpcError('unknown', 'auth: token signing attempted with verify-only key');
    }
    const exp = Math.floor((this.#clock.wallMs() + ttlMs) / 1_000);
    const login = this.#loginOf(auth, username);
    const claims = { exp, revision: auth.revision, username, keelson_login: login };
    return key.sign(claims).then((it) => this.#deadlines.issued(it, ttlMs));
  }

  identify(auth: AuthTable, token: string): Identified {
    const claims = this.#verified.get(token);
    if (claims === undefined || this.hasExpired(token)) return 'invalidAuthToken';
    const { user, login } = claims;
    const isOutdated = claims.revision < auth.revision;
    const isRevoked = isOutdated && login !== undefined && login !== this.#loginOf(auth, user);
    return isRevoked ? 'invalidAuthToken' : { user, authRevision: auth.revision, isOutdated };
  }

  /** A forgotten token counts as expired, since its end is unknown. */
  hasExpired(token: string): boolean {
    const claims = this.#verified.get(token);
    if (claims === undefined) return true;
    return this.#deadlines.hasEnded(token, claims.expiresMs - this.#clock.wallMs());
  }

  async verify(token: string): Promise<void> {
    if (this.#verified.has(token)) return;
    const claims = await this.#options.key.verify(token, this.#clock.wallMs());
    const { username: user, revision, exp = Infinity, keelson_login: given } = claims ?? {};
    if (typeof user !== 'string' || typeof revision !== 'number') return;
    const [oldest = ''] = this.#verified.keys();
    if (this.#verified.size === VERIFIED_MAX) this.#verified.delete(oldest);
    const isOwn = typeof given === 'string' && given.startsWith(`${this.#clusterId}.`);
    const login = isOwn ? given : undefined;
    this.#verified.set(token, { user, revision, expiresMs: Number(exp) * 1_000, login });
  }

  /** The hash has a secret salt, so the result is of no use for guessing the password. */
  #loginOf({ users }: AuthTable, user: string): string {
    const secret = `login ${users.get(user)?.passwordHash ?? ''}`;
    return `${this.#clusterId}.${this.#credentials.sign(user, secret)}`;
  }
}
