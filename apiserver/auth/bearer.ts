/** Users by static bearer token (K67). */
import type { ApiRequest } from '../machinery/api-handler';
import type { AuthenticationResult, Authenticator } from './authenticator';
import type { UserInfo } from './user';

/** A token and whom it stands for. */
export interface StaticToken {
  readonly token: string;
  readonly user: UserInfo;
}

/** Recognises `Authorization: Bearer …` of a fixed set of tokens; others may be of another kind. */
export class StaticTokenAuthenticator implements Authenticator {
  /**
   * As in Kubernetes a table: two texts are compared only when their hashes are equal, whose seed
   * is drawn at start. So the time that a wrong token takes says nothing about the right ones.
   */
  readonly #users: ReadonlyMap<string, UserInfo>;

  /** If a token is listed twice, the last entry wins. */
  constructor(tokens: readonly StaticToken[]) {
    this.#users = new Map(tokens.map(({ token, user }) => [token, user]));
  }

  authenticate(request: ApiRequest): Promise<AuthenticationResult> {
    const user = this.#users.get(bearerToken(request) ?? '');
    return Promise.resolve(user === undefined ? { kind: 'notMine' } : { kind: 'user', user });
  }
}

/** The bearer token of a request, if it has one. */
export function bearerToken(request: Pick<ApiRequest, 'headers'>): string | undefined {
  const match = /^bearer +(\S+) *$/i.exec(request.headers['authorization'] ?? '');
  return match?.[1];
}
