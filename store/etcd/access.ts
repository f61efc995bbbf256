/** Authenticates calls as etcd does: by token, else by client certificate, else as anonymous. */
import { ANONYMOUS, type AuthTable } from '../auth';
import {
  BY_COMMON_NAME,
  byCertificate,
  UserStore,
  type CertificateRule,
  type Identified,
  type ServedStore,
} from '../wire';
import type { Call } from './grpc';
import { JwtTokens } from './jwt-tokens';
import type { ServedMember } from './served-member';
import { Tokens, type TokenProvider } from './tokens';

const BEARER = 'Bearer ';

/** The credentials of a call. */
type Calling = Pick<Call<never>, 'metadata' | 'certificate' | 'trace'>;

/** Identifies the caller of each call. */
export class Access {
  readonly tokens: TokenProvider;
  readonly #unnamed: ServedStore;
  readonly #store: ServedStore;
  readonly #holderOf: CertificateRule;

  constructor(member: ServedMember) {
    const { store, jwt, holderOf = BY_COMMON_NAME } = member;
    this.#store = store;
    this.#holderOf = holderOf;
    this.tokens = jwt ? new JwtTokens(member, jwt) : new Tokens(member);
    this.#unnamed = store.as(ANONYMOUS);
  }

  /** The store, restricted to the permissions of this call's user. */
  storeOf({ metadata, certificate, trace }: Calling): UserStore {
    const unnamed = this.#unnamed;
    const header = textOf(metadata['token']) ?? textOf(metadata['authorization']);
    if (header === undefined) {
      const identify = (auth: AuthTable): Identified =>
        byCertificate(certificate && this.#holderOf(certificate), auth);
      return new UserStore(this.#store, { unnamed, identify });
    }
    const token = header.startsWith(BEARER) ? header.slice(BEARER.length) : header;
    return new UserStore(this.#store, {
      unnamed,
      identify: (auth) => {
        const caller = this.tokens.identify(auth, token);
        if (trace !== undefined && typeof caller !== 'string') trace.client.user = caller.user;
        return caller;
      },
      hasExpired: () => this.tokens.hasExpired?.(token) === true,
      verify: () => this.tokens.verify?.(token),
    });
  }
}

function textOf(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' ? header : header?.[0];
}
