/**
 * Applies one command to the staged state: the exhaustive switch over the union of commands. A
 * rejected command changes nothing (S20); nothing here depends on the member (S2).
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import { hasAlarm, withAlarm } from '../../alarm';
import { authRefused, changeAuth, type AuthChange, type Caller } from '../../auth';
import {
  refusedByAlarms,
  refusedByRights,
  type CommandBody,
  type CommandResult,
} from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { OperationResult, Revision, Txn } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  afterConfiguration,
  afterContact,
  afterMove,
  checkReadRevision,
  compactedError,
  evaluateTxn,
  leaseNotFound,
  WriteTxn,
  type Configuration,
  type Evaluated,
  type RangeNeed,
  type StagedState,
} from '../../mvcc';
import { needsOfTxn } from '../../mvcc';
import type { RevisionEvents } from '../../watch';

/** What a command reads beyond single keys. */
export interface CommandNeeds {
  readonly range: (need: RangeNeed) => void;
  readonly attached: (leaseId: string) => void;
}

/** Names what must be fetched before {@link evaluateCommand}. */
export function needsOfCommand(command: CommandBody, needs: CommandNeeds): void {
  switch (command.kind) {
    case 'txn':
      needsOfTxn(command.txn, needs.range);
      return;
    case 'deleteRange':
      needs.range({ range: command.range, revision: 0 as Revision });
      return;
    case 'leaseRevoke':
      needs.attached(command.leaseId);
      return;
    case 'leaseExpire':
      command.leaseIds.forEach(needs.attached);
      return;
    case 'put':
    case 'compact':
    case 'leaseGrant':
    case 'leaseCheckpoint':
    case 'memberChange':
    case 'memberMove':
    case 'logId':
    case 'alarm':
    case 'auth':
    case 'openSession':
      return;
  }
}

/** A way to evaluate a command. */
export type Evaluate = typeof evaluateCommand;

/** Evaluates the command of an entry; events of committed changes go to `changes`. */
export function evaluateCommand(
  state: StagedState,
  command: CommandBody & { readonly caller?: Caller },
  { index, term }: { readonly index: number; readonly term: number },
  changes: RevisionEvents[],
): CommandResult {
  const refusal = refusalOf(state, command, (leaseId) =>
    state.attachedKeys(leaseId).map(({ keyValue }) => keyValue.key),
  );
  if (refusal !== undefined) return failed(state, refusal);
  switch (command.kind) {
    case 'put':
    case 'deleteRange':
      return evaluateSingle(state, command, changes);
    case 'txn': {
      const evaluated = collect(evaluateTxn(state, command.txn), changes);
      if ('failure' in evaluated) return failed(state, evaluated.failure);
      return { kind: 'txn', result: evaluated.result };
    }
    case 'compact':
      return compact(state, command.revision);
    case 'leaseGrant':
      return grantLease(state, command);
    case 'leaseRevoke':
    case 'leaseExpire':
      return evaluateLeaseEnd(state, command, term, (id) => deleteAttached(state, id, changes));
    case 'leaseCheckpoint': {
      for (const { leaseId, remainingSeconds } of command.checkpoints) {
        const lease = command.term === term ? state.lease(leaseId) : undefined;
        if (lease !== undefined) state.setLease(leaseId, { ...lease, remainingSeconds });
      }
      return { kind: 'leaseCheckpoint', revision: state.revision };
    }
    case 'memberChange':
      // `evaluateConfChange` applies it together with the configuration.
      return { kind: 'member', revision: state.revision };
    case 'memberMove':
      state.members = afterMove(state.members, command.memberId, command.address);
      return { kind: 'member', revision: state.revision };
    case 'logId':
      state.members = afterContact(state.members, command);
      return { kind: 'member', revision: state.revision };
    case 'alarm':
      return changeAlarm(state, command);
    case 'auth':
      return changeUsers(state, command.change);
    case 'openSession': {
      const session = { sessionId: index, token: command.token };
      state.sessions.open(session, command.sessionsMax);
      return { kind: 'openSession', revision: state.revision, session };
    }
  }
}

/** The error for a command that alarms or permissions reject. */
export function refusalOf(
  { alarms, auth }: StagedState,
  command: CommandBody & { readonly caller?: Caller },
  keysOfLease: (leaseId: string) => readonly Uint8Array[],
): StoreError | undefined {
  return refusedByAlarms(alarms, command) ?? refusedByRights(auth, command, keysOfLease);
}

/** Removes leases. `deleteKeys` deletes a lease's keys in one revision, and counts them (S45). */
export function evaluateLeaseEnd(
  state: StagedState,
  command: Extract<CommandBody, { kind: 'leaseRevoke' | 'leaseExpire' }>,
  term: number,
  deleteKeys: (leaseId: string) => number,
): CommandResult {
  const end = (leaseId: string): number => {
    const deleted = deleteKeys(leaseId);
    state.setLease(leaseId, undefined);
    return deleted;
  };
  if (command.kind === 'leaseRevoke') {
    const { leaseId } = command;
    if (state.lease(leaseId) === undefined) return failed(state, leaseNotFound(leaseId));
    const deleted = end(leaseId);
    return { kind: 'leaseRevoke', revision: state.revision, deleted };
  }
  // Only an expiry proposed in the entry's own term may end leases (S40).
  const leaseIds = command.term === term ? command.leaseIds : [];
  const expired = leaseIds.filter((leaseId) => state.lease(leaseId) !== undefined);
  expired.forEach(end);
  return { kind: 'leaseExpire', revision: state.revision, expired };
}

/** Updates the member table for a `configuration` that takes effect at this entry. */
export function evaluateConfChange(
  state: StagedState,
  command: CommandBody | undefined,
  configuration: Configuration,
): void {
  const offered = command?.kind === 'memberChange' ? command.members : [];
  state.members = afterConfiguration(state.members, configuration, offered);
  // A removed member can no longer clear its own alarms.
  const { removed } = state.members;
  const left = state.alarms.filter(({ memberId }) => !removed.has(memberId));
  if (left.length < state.alarms.length) state.alarms = left;
}

/** Ignores an alarm raised by a member that has since been removed, and could never clear it. */
function changeAlarm(
  state: StagedState,
  { alarm, isRaised }: Extract<CommandBody, { kind: 'alarm' }>,
): CommandResult {
  const isGone = state.members.removed.has(alarm.memberId);
  state.alarms = withAlarm(state.alarms, alarm, isRaised && !isGone);
  return { kind: 'alarm', revision: state.revision };
}

function changeUsers(state: StagedState, change: AuthChange): CommandResult {
  const changed = changeAuth(state.auth, change);
  if (typeof changed === 'string') {
    const named = 'user' in change ? `user "${change.user}"` : 'no user';
    const role = 'role' in change ? ` and role "${change.role}"` : '';
    return failed(state, authRefused(changed, `${change.kind} with ${named}${role}`));
  }
  state.auth = changed;
  return { kind: 'auth', revision: state.revision };
}

function evaluateSingle(
  state: StagedState,
  command: Extract<CommandBody, { kind: 'put' | 'deleteRange' }>,
  changes: RevisionEvents[],
): CommandResult {
  const txn: Txn = { compare: [], success: [command], failure: [] };
  const evaluated = collect(evaluateTxn(state, txn), changes);
  if ('failure' in evaluated) return failed(state, evaluated.failure);
  const { revision } = evaluated.result;
  const answer = evaluated.result.results[0] as Extract<
    OperationResult,
    { kind: 'put' | 'deleteRange' }
  >;
  return { ...answer, revision };
}

/**
 * The versions that a revision replaced stay while a watch may start there (S31). Under a NOSPACE
 * alarm there may be no next revision, so compacting at the current one drops those too (S27).
 */
function compact(state: StagedState, revision: Revision): CommandResult {
  const isWhole = revision === state.revision && hasAlarm(state.alarms, 'noSpace');
  const target = (isWhole ? revision + 1 : revision) as Revision;
  if (target <= state.compactRevision) return failed(state, compactedError(revision, state));
  const failure = checkReadRevision(revision, state);
  if (failure !== undefined) return failed(state, failure);
  state.compactRevision = target;
  return { kind: 'compact', revision: state.revision };
}

function grantLease(
  state: StagedState,
  command: Extract<CommandBody, { kind: 'leaseGrant' }>,
): CommandResult {
  const { leaseId, ttlSeconds } = command;
  const failure = checkGrant(leaseId, ttlSeconds);
  if (failure !== undefined) return failed(state, failure);
  if (state.lease(leaseId) !== undefined) {
    const message = `Lease ${leaseId} already exists`;
    return failed(state, storeError('STORE_LEASE_EXISTS', message));
  }
  const { revision } = state;
  const lease = { leaseId, ttlSeconds, remainingSeconds: ttlSeconds, grantedRevision: revision };
  state.setLease(leaseId, lease);
  return { kind: 'leaseGrant', revision, leaseId, ttlSeconds };
}

/** The error for a grant that is invalid in any state. Also checked before proposing. */
export function checkGrant(leaseId: string, ttlSeconds: number): StoreError | undefined {
  const isTtl = Number.isInteger(ttlSeconds) && ttlSeconds >= 1;
  if (leaseId !== NO_ID && isTtl && ttlSeconds <= STORE_LIMITS.leaseTtlSecondsMax) return undefined;
  return storeError(
    'STORE_INVALID',
    `A lease requires an ID and a TTL of 1 to ${String(STORE_LIMITS.leaseTtlSecondsMax)} ` +
      `seconds, got ID ${leaseId} and ${String(ttlSeconds)} seconds`,
  );
}

/** Deletes the keys of a lease in key order. */
function deleteAttached(state: StagedState, leaseId: string, changes: RevisionEvents[]): number {
  const write = new WriteTxn(state);
  const records = state.attachedKeys(leaseId);
  for (const record of records) write.delete(record);
  const committed = write.commit();
  if (committed !== undefined) changes.push(committed);
  return records.length;
}

function collect<T>(evaluated: Evaluated<T>, changes: RevisionEvents[]): Evaluated<T> {
  if ('committed' in evaluated && evaluated.committed !== undefined) {
    changes.push(evaluated.committed);
  }
  return evaluated;
}

/** The result of a rejected command. */
export function failed(state: StagedState, error: StoreError): CommandResult {
  return { kind: 'failed', revision: state.revision, error };
}
