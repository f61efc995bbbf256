/** Authentication by static bearer token (K67). */
import type { ApiRequest } from '../machinery/api-handler';
import { NOT_MINE, type AuthenticationResult, type Authenticator } from './authenticator';
import type { UserInfo } from './user';

/** A token and the user that it authenticates. */
export interface StaticToken {
  readonly token: string;
  readonly user: UserInfo;
}

/** Recognises a fixed set of bearer tokens, and leaves other tokens to later authenticators. */
export class StaticTokenAuthenticator implements Authenticator {
  /**
   * A hash table, as in Kubernetes. Strings are compared only if their hashes match, and the hash
   * seed is random, so the lookup time of a wrong token reveals nothing about the valid ones.
   */
  readonly #users: ReadonlyMap<string, UserInfo>;

  /** If a token is listed twice, the last entry wins. */
  constructor(tokens: readonly StaticToken[]) {
    this.#users = new Map(tokens.map(({ token, user }) => [token, user]));
  }

  authenticate(request: ApiRequest): Promise<AuthenticationResult> {
    const user = this.#users.get(bearerToken(request) ?? '');
    return user === undefined ? NOT_MINE : Promise.resolve({ kind: 'user', user });
  }
}

/** The bearer token of a request, if it has one. Kubernetes ignores what follows it. */
export function bearerToken(request: Pick<ApiRequest, 'headers'>): string | undefined {
  const match = /^bearer +([^ ]+)/i.exec(request.headers['authorization'] ?? '');
  return match?.[1];
}
