/** The reasons for which auth rejects a request. They are etcd's, each with a message. */
import { storeError, type StoreError } from '../errors';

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
  invalidAuthToken: 'invalid auth token',
  authFailed: 'authentication failed, invalid user or password',
  badPasswordHash: 'the password hash is not a bcrypt hash with a cost of 4 to 15',
  permissionDenied: 'permission denied',
  authRevisionOld: 'users or roles changed after the request was authorized',
} as const;

/** The reason for an auth rejection. */
export type AuthRefusal = keyof typeof REASONS;

/** Creates the error for a request that auth rejects, with the cause in `details.reason`. */
export function authRefused(reason: AuthRefusal, received: string): StoreError {
  return storeError('STORE_AUTH_REFUSED', `Request rejected: ${REASONS[reason]} (${received})`, {
    details: { reason },
  });
}
