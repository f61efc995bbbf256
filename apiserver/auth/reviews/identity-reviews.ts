/** Identity reviews (K70): TokenReview identifies a token, and SelfSubjectReview the caller. */
import type { Clock } from '../../../base/ports/clock';
import type { ApiRequest } from '../../machinery/api-handler';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import { identify } from '../authenticate';
import type { Authenticator } from '../authenticator';
import { objectAt, textAt, textsAt } from '../../machinery/fields';
import type { Review } from './review';
import type { UserInfo } from '../user';

/** SelfSubjectReview: what `kubectl auth whoami` shows. */
export function selfSubjectReview(clock: Clock): Review {
  return ({ object, user }) =>
    Promise.resolve({
      ...object,
      metadata: { creationTimestamp: formatTime(clock.wallMs()) },
      status: { userInfo: userInfoDocument(user) },
    });
}

/** TokenReview: tries all authenticators, for the requested audiences or else this API's. */
export function tokenReview(
  authenticators: readonly Authenticator[],
  ownAudiences: readonly string[],
): Review {
  return async ({ object }) => {
    const spec = objectAt(object, 'spec');
    const token = textAt(spec, 'token');
    if (token === '') throw badRequest('token is required for TokenReview in authentication');
    const asked = textsAt(spec, 'audiences');
    const audiences = asked.length === 0 ? ownAudiences : asked;
    const result = await identify(requestWith(token), authenticators, audiences);
    if (result.kind !== 'user') {
      const more = result.kind === 'rejected' ? result.reason : undefined;
      const error = more === undefined ? WRONG_TOKEN : `[${WRONG_TOKEN}, ${more}]`;
      return answered(object, { error });
    }
    // Tokens of authenticators without audience support are valid for this API only.
    const shared =
      result.audiences ?? audiences.filter((audience) => ownAudiences.includes(audience));
    if (shared.length === 0) return answered(object, { error: WRONG_TOKEN });
    return answered(object, {
      authenticated: true,
      user: userInfoDocument(result.user),
      audiences: shared,
    });
  };
}

const WRONG_TOKEN = 'invalid bearer token';

function answered(object: KubernetesObject, status: KubernetesObject['status']): KubernetesObject {
  return { ...object, status };
}

/** A request that carries nothing but a token. */
function requestWith(token: string): ApiRequest {
  return {
    method: 'GET',
    path: '/',
    query: new URLSearchParams(),
    headers: { authorization: `Bearer ${token}` },
    certificate: undefined,
    remoteAddress: '',
    readBody: () => Promise.resolve(new Uint8Array()),
    signal: new AbortController().signal,
  };
}

/** Converts a user to the API's form, omitting empty fields. */
function userInfoDocument({ name, uid, groups, extra }: UserInfo): JsonObject {
  return {
    ...(name === '' ? {} : { username: name }),
    ...(uid === '' ? {} : { uid }),
    ...(groups.length === 0 ? {} : { groups }),
    ...(Object.keys(extra).length === 0 ? {} : { extra }),
  };
}
