/** Why users, roles and rights do not admit a request: etcd's reasons, and a message for each. */
import { storeError, type StoreError } from '../errors';

/** What each reason means. */
const REASONS = {
  rootUserMissing: 'user root does not exist',
  rootRoleMissing: 'user root does not have the root role',
  userNameEmpty: 'user name is empty',
  roleNameEmpty: 'role name is empty',
  userExists: 'user already exists',
  userNotFound: 'user not found',
  roleExists: 'role already exists',
  roleNotFound: 'role not found',
  roleNotGranted: 'the user does not have the role',
  permissionNotGranted: 'the role does not have the permission',
  invalidManagement:
    'root must keep its role while authentication is enabled, and a permission requires a key ' +
    'or a non-empty range',
  permissionDenied: 'permission denied',
  authRevisionOld: 'users or roles changed after the request was authorized',
} as const;

/** A reason. */
export type AuthRefusal = keyof typeof REASONS;

/** The failure of a request that is not admitted; `details.reason` says why. */
export function authRefused(reason: AuthRefusal, received: string): StoreError {
  return storeError('STORE_AUTH_REFUSED', `Request rejected: ${REASONS[reason]} (${received})`, {
    details: { reason },
  });
}
