/**
 * Authenticates calls as etcd does: by token, else by client certificate, else as anonymous. The
 * certificate of the store's own client has full access, as it does on the native protocol.
 */
import { ANONYMOUS, type AuthTable, type Caller } from '../auth';
import type { ServedStore } from '../wire';
import type { ServedMember } from './served-member';
import { Tokens } from './tokens';
import { UserStore, type Calling, type Identification } from './user-store';

const BEARER = 'Bearer ';

/** Identifies the caller of each call. */
export class Access implements Identification {
  readonly tokens: Tokens;
  readonly unnamed: ServedStore;
  readonly #store: ServedStore;
  readonly #ownClient: string | undefined;

  constructor({ store, clock, credentials, ownClient, tokenTtlMs }: ServedMember) {
    this.#store = store;
    this.#ownClient = ownClient;
    this.tokens = new Tokens(clock, credentials, tokenTtlMs);
    this.unnamed = store.as(ANONYMOUS);
  }

  /** The store, restricted to the permissions of this call's user. */
  storeOf(call: Calling): UserStore {
    return new UserStore(this.#store, this, call);
  }

  identify(auth: AuthTable, call: Calling): Caller | 'trusted' | 'invalid' {
    const { metadata } = call;
    const token = textOf(metadata['token']) ?? textOf(metadata['authorization']);
    const { revision: authRevision } = auth;
    if (token !== undefined) {
      const plain = token.startsWith(BEARER) ? token.slice(BEARER.length) : token;
      const user = this.tokens.userOf(auth, plain);
      return user === undefined ? 'invalid' : { user, authRevision };
    }
    const name = call.certifiedName();
    if (name === undefined) return ANONYMOUS;
    return name === this.#ownClient ? 'trusted' : { user: name, authRevision };
  }
}

function textOf(header: string | readonly string[] | undefined): string | undefined {
  return typeof header === 'string' ? header : header?.[0];
}
