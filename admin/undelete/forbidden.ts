/** Tells a missing permission from the other rejections of authentication. */
import { hasCode } from '../../base/error';

/** Whether the user's roles do not allow the request. */
export function isForbidden(error: unknown): boolean {
  return hasCode(error, 'STORE_AUTH_REFUSED') && error.details['reason'] === 'permissionDenied';
}

/** Undefined if the user's roles do not allow the request. */
export function unlessForbidden<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => {
    if (isForbidden(error)) return undefined;
    throw error;
  });
}
