/** Users as documents: the `UserInfo` of authentication.k8s.io/v1. */
import type { JsonObject } from '../../machinery/object';
import type { UserInfo } from '../user';

/** Converts a user to the API's form, omitting empty fields. */
export function userInfoDocument({ name, uid, groups, extra }: UserInfo): JsonObject {
  return {
    ...(name === '' ? {} : { username: name }),
    ...(uid === '' ? {} : { uid }),
    ...(groups.length === 0 ? {} : { groups }),
    ...(Object.keys(extra).length === 0 ? {} : { extra }),
  };
}
