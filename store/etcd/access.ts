/** Authenticates calls as etcd does: by token, else by client certificate, else as anonymous. */
import type { AuthTable } from '../auth';
import {
  BY_COMMON_NAME,
  byCertificate,
  UserStore,
  type CertificateRule,
  type Identified,
  type ServedStore,
  type Tap,
  type Taps,
} from '../wire';
import type { Call } from './grpc';
import { JwtTokens } from './jwt-tokens';
import type { ServedMember } from './served-member';
import { Tokens, type TokenProvider } from './tokens';

const BEARER = 'Bearer ';

/** The credentials of a call. */
type Calling = Pick<
  Call<never>,
  'metadata' | 'certificate' | 'ignoredCertificate' | 'trace' | 'signal'
>;

/** Identifies the caller of each call. */
export class Access {
  readonly tokens: TokenProvider;
  readonly #store: ServedStore;
  readonly #holderOf: CertificateRule;
  readonly #taps: Taps | undefined;

  constructor(member: ServedMember) {
    const { store, jwt, holderOf = BY_COMMON_NAME } = member;
    this.#store = store;
    this.#holderOf = holderOf;
    this.#taps = member.taps;
    this.tokens = jwt ? new JwtTokens(member, jwt) : new Tokens(member);
  }

  /** The store, restricted to the permissions of this call's user. */
  storeOf(call: Calling): UserStore {
    const store = this.untappedStoreOf(call);
    return this.tapOf(call)?.around(store) ?? store;
  }

  /** What lets faults reach this call, if they are enabled. */
  tapOf(call: Calling): Tap | undefined {
    return this.#taps?.({
      protocol: 'etcd',
      user: () => {
        const token = tokenOf(call);
        const caller = token && this.tokens.identify(this.#store.auth(), token);
        return typeof caller === 'object' ? caller.user : undefined;
      },
      certificate: call.certificate ?? call.ignoredCertificate,
      isGone: () => call.signal.aborted,
    });
  }

  /** Like {@link storeOf}, for a caller that shows the request to {@link tapOf} itself. */
  untappedStoreOf(call: Calling): UserStore {
    const { certificate, trace } = call;
    const token = tokenOf(call);
    if (token === undefined) {
      const identify = (auth: AuthTable): Identified =>
        byCertificate(certificate && this.#holderOf(certificate), auth);
      return new UserStore(this.#store, { identify });
    }
    return new UserStore(this.#store, {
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

function tokenOf({ metadata }: Calling): string | undefined {
  const header = textOf(metadata['token']) ?? textOf(metadata['authorization']);
  return header?.startsWith(BEARER) === true ? header.slice(BEARER.length) : header;
}

function textOf(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' ? header : header?.[0];
}
