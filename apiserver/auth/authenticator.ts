/** The interface of an authentication method. */
import type { ApiRequest } from '../machinery/api-handler';
import type { UserInfo } from './user';

/** An authenticator's result: a user, a wrong credential (401), or one it does not recognise. */
export type AuthenticationResult =
  | {
      readonly kind: 'user';
      readonly user: UserInfo;
      /** Which of the wanted audiences the credential is for, if it names any. */
      readonly audiences?: readonly string[];
      /** Set for a token that can end: its expiry on the wall clock, or else `Infinity`. */
      readonly expiresMs?: number;
    }
  | {
      readonly kind: 'rejected';
      /** Appears in a TokenReview and in the log; a 401 never reveals it. */
      readonly reason?: string;
      /** Set if a webhook gave no verdict, so that the credential may still be good. */
      readonly isUndecided?: true;
    }
  | { readonly kind: 'notMine' };

/** The shared result of an authenticator that does not recognise the credential. */
export const NOT_MINE: Promise<AuthenticationResult> = Promise.resolve({ kind: 'notMine' });

/** One authentication method, such as client certificates or bearer tokens. */
export interface Authenticator {
  /** The credential must be valid for one of `audiences`, which default to this API's. */
  authenticate(request: ApiRequest, audiences?: readonly string[]): Promise<AuthenticationResult>;
}
