/** The errors with which a client ends a request that no replica has served. */
import { finalError, storeError, type StoreError, type StoreErrorCode } from '../../errors';
import type { ClientBody } from '../messages';
import type { ClientConnection } from './client-connection';
import { knowsLeader } from './failover-rule';

const OF_NO_LEADER: readonly StoreErrorCode[] = [
  'RAFT_NO_LEADER',
  'RAFT_LEADER_CHANGED',
  'STORE_TIMEOUT',
];

/** For a request that was sent on `connection`, and has reached its deadline. */
export function timeoutError(
  { kind }: ClientBody,
  connection: ClientConnection | undefined,
): StoreError {
  const cause = lostQuorumAt(connection) ?? 'no response';
  return storeError('STORE_TIMEOUT', `Store request ${kind} timed out: ${cause}`);
}

/** For a request that has waited until its deadline. `reason` says why there is no connection. */
export function neverSentError(
  { kind }: ClientBody,
  connection: ClientConnection | undefined,
  reason: string,
): StoreError {
  const failed = `Store request ${kind} failed`;
  if (connection === undefined) {
    return storeError('STORE_UNREACHABLE', `${failed}: all replicas are unreachable: ${reason}`);
  }
  const cause =
    lostQuorumAt(connection) ?? `the cluster did not respond in time through ${connection.address}`;
  const code = connection.hasLeader ? 'STORE_UNREACHABLE' : 'RAFT_NO_LEADER';
  return storeError(code, `${failed}: ${cause}`);
}

/** For a watch or a request whose endpoints belong to another cluster. */
export function replacedError(subject: string, reason: string): StoreError {
  const advice = 'If it was restored, create a new client, and list again';
  const message = `${subject} failed: another cluster has replaced the store (${reason}). ${advice}`;
  return finalError('STORE_UNREACHABLE', message);
}

/** Adds the cause to a replica's own failure, if that follows from its having no leader. */
export function withLostQuorum(error: StoreError, connection: ClientConnection): StoreError {
  const { code, message, details } = error;
  const cause = lostQuorumAt(connection);
  if (cause === undefined || !OF_NO_LEADER.includes(code)) return error;
  return storeError(code, `${message} (${cause})`, { details });
}

/** Why `error` made the client leave a replica. Other requests report it, so it names no call. */
export function whyLeft(connection: ClientConnection, { code }: StoreError): string {
  return lostQuorumAt(connection) ?? `it did not serve an earlier request (${code})`;
}

/** For every request of a client that was closed. */
export function closedError({ kind }: ClientBody): StoreError {
  return finalError('STORE_STOPPED', `Store request ${kind} failed: the client is closed`);
}

/** Says that the replica knows no leader. Undefined if it does, or if there is no replica. */
export function lostQuorumAt(connection: ClientConnection | undefined): string | undefined {
  if (connection === undefined || knowsLeader(connection)) return undefined;
  return `${connection.address} has no leader, so the cluster may have lost its quorum`;
}
