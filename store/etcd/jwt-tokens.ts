/**
 * etcd's JWTs, with the claims `username`, `revision` and `exp`. Whatever has the key can issue
 * them, be it a member, an etcd or another service.
 */
import type { Clock } from '../../base/ports/clock';
import type { AuthTable } from '../auth';
import type { Identified } from '../wire';
import { GrpcError } from './grpc';
import type { JwtOptions } from './served-member';
import { TokenDeadlines } from './token-deadlines';
import type { TokenProvider } from './tokens';

/** Beyond this, the oldest token is forgotten, and verified again at its next use. */
const VERIFIED_MAX = 16_384;

interface Claims {
  readonly user: string;
  readonly revision: number;
  readonly expiresMs: number;
}

/** Issues tokens, and remembers the verified ones, since a call is identified several times. */
export class JwtTokens implements TokenProvider {
  readonly #clock: Clock;
  readonly #options: JwtOptions;
  readonly #verified = new Map<string, Claims>();
  readonly #deadlines: TokenDeadlines;

  constructor(clock: Clock, options: JwtOptions) {
    this.#clock = clock;
    this.#deadlines = new TokenDeadlines(clock);
    this.#options = options;
  }

  make({ revision }: AuthTable, username: string): Promise<string> {
    const { key, ttlMs } = this.#options;
    if (key.sign === undefined) {
      throw new GrpcError('unknown', 'auth: token signing attempted with verify-only key');
    }
    const exp = Math.floor((this.#clock.wallMs() + ttlMs) / 1_000);
    return key.sign({ exp, revision, username }).then((it) => this.#deadlines.issued(it, ttlMs));
  }

  identify({ revision: authRevision }: AuthTable, token: string): Identified {
    const claims = this.#verified.get(token);
    if (claims === undefined) return 'invalidAuthToken';
    const leftMs = claims.expiresMs - this.#clock.wallMs();
    if (this.#deadlines.hasEnded(token, leftMs)) return 'invalidAuthToken';
    return { user: claims.user, authRevision, isOutdated: claims.revision < authRevision };
  }

  async verify(token: string): Promise<void> {
    if (this.#verified.has(token)) return;
    const claims = await this.#options.key.verify(token, this.#clock.wallMs());
    const { username: user, revision, exp = Infinity } = claims ?? {};
    if (typeof user !== 'string' || typeof revision !== 'number') return;
    const [oldest = ''] = this.#verified.keys();
    if (this.#verified.size === VERIFIED_MAX) this.#verified.delete(oldest);
    this.#verified.set(token, { user, revision, expiresMs: Number(exp) * 1_000 });
  }
}
