/**
 * Authentication (K66, K67): tries each authenticator in order, and the first that recognises the
 * credential decides. A request with a wrong credential is never treated as anonymous.
 */
import type { ApiRequest } from '../machinery/api-handler';
import { NOT_MINE, type AuthenticationResult, type Authenticator } from './authenticator';
import { bearerToken } from './bearer';
import { WELL_KNOWN, type UserInfo } from './user';

/** The anonymous user (k8s: authentication, anonymous requests). */
export const ANONYMOUS: UserInfo = {
  name: WELL_KNOWN.anonymousUser,
  uid: '',
  groups: [WELL_KNOWN.unauthenticatedGroup],
  extra: {},
};

/** The user of a request, or undefined if it must be rejected with 401. */
export function userOf(
  result: AuthenticationResult,
  request: ApiRequest,
  { allowAnonymous }: { readonly allowAnonymous: boolean },
): UserInfo | undefined {
  switch (result.kind) {
    case 'user':
      return result.user;
    case 'rejected':
      return undefined;
    case 'notMine':
      break;
  }
  // A token that no method claimed is wrong. As in Kubernetes, another scheme is no credential.
  if (bearerToken(request) !== undefined) return undefined;
  return allowAnonymous ? ANONYMOUS : undefined;
}

/** The result of the first authenticator that recognises the credential, else `notMine`. */
export async function identify(
  request: ApiRequest,
  authenticators: readonly Authenticator[],
  audiences?: readonly string[],
): Promise<AuthenticationResult> {
  for (const authenticator of authenticators) {
    const answer = authenticator.authenticate(request, audiences);
    if (answer === NOT_MINE) continue;
    const result = await answer;
    if (result.kind === 'user') return { ...result, user: withAuthenticatedGroup(result.user) };
    if (result.kind === 'rejected') return result;
  }
  return { kind: 'notMine' };
}

function withAuthenticatedGroup(user: UserInfo): UserInfo {
  const { authenticatedGroup, unauthenticatedGroup } = WELL_KNOWN;
  const { name, groups } = user;
  if (groups.includes(authenticatedGroup) || groups.includes(unauthenticatedGroup)) return user;
  return name === ANONYMOUS.name ? user : { ...user, groups: [...groups, authenticatedGroup] };
}
