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
import type { ServedMember } from './served-member';
import { Tokens } from './tokens';

const BEARER = 'Bearer ';

/** The credentials of a call. */
type Calling = Pick<Call<never>, 'metadata' | 'certificate'>;

/** Identifies the caller of each call. */
export class Access {
  readonly tokens: Tokens;
  readonly #unnamed: ServedStore;
  readonly #store: ServedStore;
  readonly #holderOf: CertificateRule;

  constructor({ store, clock, credentials, tokenTtlMs, holderOf = BY_COMMON_NAME }: ServedMember) {
    this.#store = store;
    this.#holderOf = holderOf;
    this.tokens = new Tokens(clock, credentials, tokenTtlMs);
    this.#unnamed = store.as(ANONYMOUS);
  }

  /** The store, restricted to the permissions of this call's user. */
  storeOf(call: Calling): UserStore {
    const identify = (auth: AuthTable): Identified => this.#identify(auth, call);
    return new UserStore(this.#store, { unnamed: this.#unnamed, identify });
  }

  #identify(auth: AuthTable, { metadata, certificate }: Calling): Identified {
    const token = textOf(metadata['token']) ?? textOf(metadata['authorization']);
    if (token === undefined) return byCertificate(certificate && this.#holderOf(certificate), auth);
    const plain = token.startsWith(BEARER) ? token.slice(BEARER.length) : token;
    const user = this.tokens.userOf(auth, plain);
    return user === undefined ? 'invalidAuthToken' : { user, authRevision: auth.revision };
  }
}

function textOf(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' ? header : header?.[0];
}
