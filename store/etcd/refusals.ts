/**
 * The errors that etcd clients receive. Clients match on the code and the exact text, so both are
 * in one table here, along with the mapping from store errors.
 */
import { InvariantError } from '../../base/assert';
import type { AuthRefusal } from '../auth';
import { isStoreError, type StoreError, type StoreErrorCode } from '../errors';
import { GrpcError, type GrpcErrorCode } from './grpc';

/** Each error's code and text, without the `etcdserver: ` prefix. */
const REFUSALS = {
  keyNotProvided: ['invalidArgument', 'key is not provided'],
  keyNotFound: ['invalidArgument', 'key not found'],
  valueProvided: ['invalidArgument', 'value is provided'],
  leaseProvided: ['invalidArgument', 'lease is provided'],
  tooManyOperations: ['invalidArgument', 'too many operations in txn request'],
  duplicateKey: ['invalidArgument', 'duplicate key given in txn request'],
  invalidSortOption: ['invalidArgument', 'invalid sort option'],
  requestTooLarge: ['invalidArgument', 'request is too large'],
  badMemberUrls: ['invalidArgument', 'given member URLs are invalid'],
  malformedDowngradeTarget: ['invalidArgument', 'wrong downgrade target version format'],
  invalidDowngradeTarget: ['invalidArgument', 'invalid downgrade target version'],
  compacted: ['outOfRange', 'mvcc: required revision has been compacted'],
  futureRevision: ['outOfRange', 'mvcc: required revision is a future revision'],
  leaseTtlTooLarge: ['outOfRange', 'too large lease TTL'],
  noSpace: ['resourceExhausted', 'mvcc: database space exceeded'],
  tooManyRequests: ['resourceExhausted', 'too many requests'],
  leaseNotFound: ['notFound', 'requested lease not found'],
  memberNotFound: ['notFound', 'member not found'],
  leaseExists: ['failedPrecondition', 'lease already exists'],
  notEnoughStarted: [
    'failedPrecondition',
    're-configuration failed due to not enough started members',
  ],
  notLearner: ['failedPrecondition', 'can only promote a learner member'],
  learnerNotReady: [
    'failedPrecondition',
    'can only promote a learner member which is in sync with leader',
  ],
  tooManyLearners: ['failedPrecondition', 'too many learner members in cluster'],
  peerUrlExists: ['failedPrecondition', 'Peer URLs already exists'],
  notLeader: ['failedPrecondition', 'not leader'],
  badTransferee: ['failedPrecondition', 'bad leader transferee'],
  noDowngrade: ['failedPrecondition', 'no inflight downgrade job'],
  authNotEnabled: ['failedPrecondition', 'authentication is not enabled'],
  rootUserMissing: ['failedPrecondition', 'root user does not exist'],
  rootRoleMissing: ['failedPrecondition', 'root user does not have root role'],
  userExists: ['failedPrecondition', 'user name already exists'],
  userNotFound: ['failedPrecondition', 'user name not found'],
  roleExists: ['failedPrecondition', 'role name already exists'],
  roleNotFound: ['failedPrecondition', 'role name not found'],
  roleNotGranted: ['failedPrecondition', 'role is not granted to the user'],
  permissionNotGranted: ['failedPrecondition', 'permission is not granted to the role'],
  userNameEmpty: ['invalidArgument', 'user name is empty'],
  roleNameEmpty: ['invalidArgument', 'role name is empty'],
  authFailed: ['invalidArgument', 'authentication failed, invalid user ID or password'],
  permissionNotGiven: ['invalidArgument', 'permission not given'],
  invalidManagement: ['invalidArgument', 'invalid auth management'],
  authRevisionOld: ['invalidArgument', 'revision of auth store is old'],
  badPasswordHash: [
    'invalidArgument',
    'hashedPassword must be a base64-encoded bcrypt hash with a cost of 4 to 15',
  ],
  permissionDenied: ['permissionDenied', 'permission denied'],
  invalidAuthToken: ['unauthenticated', 'invalid auth token'],
  // etcd's clients log in again and resume their watches only if the stream ends with this code.
  loginEnded: ['unavailable', 'the auth token has expired or was revoked, log in again'],
  noLeader: ['unavailable', 'no leader'],
  notCaughtUp: ['unavailable', 'member has not caught up with its cluster'],
  unhealthy: ['unavailable', 'unhealthy cluster'],
  leaderChanged: ['unavailable', 'leader changed'],
  stopped: ['unavailable', 'server stopped'],
  timedOut: ['unavailable', 'request timed out'],
  connectionLost: ['unavailable', 'request timed out, possibly due to connection lost'],
  corrupt: ['dataLoss', 'corrupt cluster'],
} as const satisfies Record<string, readonly [GrpcErrorCode, string]>;

/** The name of an etcd error. */
export type Refusal = keyof typeof REFUSALS;

/** This code carries a reason, whose name is a key of `REFUSALS`. */
type AuthCode = 'STORE_AUTH_REFUSED';

const REFUSALS_OF_STORE: Readonly<Record<Exclude<StoreErrorCode, AuthCode>, Refusal>> = {
  STORE_COMPACTED: 'compacted',
  STORE_FUTURE_REVISION: 'futureRevision',
  STORE_TOO_LARGE: 'requestTooLarge',
  // This API checks response sizes itself, and rejects with gRPC's own message.
  STORE_ANSWER_TOO_LARGE: 'connectionLost',
  STORE_TOO_MANY_OPERATIONS: 'tooManyOperations',
  // Other invalid requests are rejected before they reach the store.
  STORE_INVALID: 'duplicateKey',
  STORE_KEY_NOT_FOUND: 'keyNotFound',
  STORE_NO_SPACE: 'noSpace',
  STORE_CORRUPT: 'corrupt',
  STORE_LEASE_NOT_FOUND: 'leaseNotFound',
  STORE_LEASE_EXISTS: 'leaseExists',
  STORE_MEMBER_REFUSED: 'notEnoughStarted',
  STORE_MEMBER_BUSY: 'notEnoughStarted',
  STORE_MEMBER_REMOVED: 'stopped',
  STORE_OVERLOADED: 'tooManyRequests',
  STORE_TIMEOUT: 'timedOut',
  STORE_SESSION_EXPIRED: 'timedOut',
  STORE_STOPPED: 'stopped',
  STORE_UNREACHABLE: 'connectionLost',
  STORE_CONNECTION_LOST: 'connectionLost',
  RAFT_NO_LEADER: 'noLeader',
  RAFT_NOT_LEADER: 'notLeader',
  RAFT_PROPOSAL_DROPPED: 'leaderChanged',
  RAFT_NO_SPACE: 'noSpace',
  RAFT_LEADER_CHANGED: 'leaderChanged',
};

/** Creates the etcd error of this name. */
export function refusal(name: Refusal): GrpcError {
  const [code, text] = REFUSALS[name];
  return new GrpcError(code, `etcdserver: ${text}`);
}

/**
 * Converts an error for the client. Store errors get etcd's texts, because a client that matches on
 * text could misread ours. A failed assertion is rethrown, and ends the process (R95).
 */
export function toGrpcError(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error;
  if (isStoreError(error)) {
    if ('appliedBranch' in error.details) {
      // gRPC's own words for a response that it cannot send. Clients retry no such call.
      const text = `grpc: trying to send message larger than max. ${error.message}`;
      return new GrpcError('resourceExhausted', text);
    }
    const known = refusal(refusalOf(error));
    // etcd would accept this request, so its text alone would leave an operator guessing.
    const { obstacle } = error.details;
    return typeof obstacle === 'string'
      ? new GrpcError(known.code, `${known.message}: ${obstacle}`)
      : known;
  }
  if (error instanceof InvariantError) throw error;
  return new GrpcError('unknown', String(error), { cause: error });
}

/** Formats an error as Go prints it, which etcd does for errors inside a response. */
export function shownByGo({ code, message }: GrpcError): string {
  return `rpc error: code = ${code.charAt(0).toUpperCase()}${code.slice(1)} desc = ${message}`;
}

function refusalOf({ code, details }: StoreError): Refusal {
  if (code !== 'STORE_AUTH_REFUSED') return REFUSALS_OF_STORE[code];
  return details['reason'] as AuthRefusal;
}
