/**
 * Applies one command to the staged state: the exhaustive switch over the union of commands. A
 * rejected command changes nothing (S20); nothing here depends on the member (S2).
 */
import type { Steps } from '../../../base/async/steps';
import { NO_ID } from '../../../base/encoding/hex-id';
import { hasAlarm, withAlarm } from '../../alarm';
import { txnAnswerBytes } from '../../answer-size';
import { authRefused, changeAuth, rightsOf, type AuthChange } from '../../auth';
import { refusedByAlarms, refusedByRights } from '../../command';
import type { Command, CommandBody, CommandResult } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { OperationResult, Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  afterConfiguration,
  afterContact,
  afterMove,
  checkReadRevision,
  compactedError,
  evaluateTxn,
  leaseNotFound,
  type Configuration,
  type StagedState,
} from '../../mvcc';
import { attachedKeys } from '../read/attached-keys';
import { CommandSource, type BatchTools } from './command-source';
import { stageChanges, stageLeaseEnds } from './stage-changes';

/** Evaluates the command of an entry. */
export function* evaluateCommand(
  state: StagedState,
  command: Command,
  { index, term }: { readonly index: number; readonly term: number },
  tools: BatchTools,
): Steps<CommandResult> {
  const { alarms, auth } = state;
  let refusal = refusedByAlarms(alarms, command);
  if (auth.isEnabled) refusal ??= authorize(state, command);
  if (refusal !== undefined) return failed(state, refusal);
  switch (command.kind) {
    case 'put':
    case 'deleteRange':
    case 'txn':
      return yield* applyTxn(state, command, tools);
    case 'compact':
      return compact(state, command.revision);
    case 'raiseRevision':
      // The state's owner has called `StateStore.raiseRevision` before this entry.
      return { kind: 'compact', revision: state.revision };
    case 'leaseGrant':
      return grantLease(state, command);
    case 'leaseRevoke':
    case 'leaseExpire':
      return yield* endLeases(state, command, term, tools);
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

/** One key that the user may not write is enough to reject a lease that the command names (S51). */
function authorize({ auth, index }: StagedState, command: Command): StoreError | undefined {
  return refusedByRights(auth, command, (leaseId) => {
    const rights = command.caller && rightsOf(auth, command.caller);
    if (typeof rights !== 'object') return [];
    return attachedKeys(index, leaseId, { except: rights.writable, bytesMax: 0 });
  });
}

function* applyTxn(
  state: StagedState,
  command: Extract<CommandBody, { kind: 'put' | 'deleteRange' | 'txn' }>,
  tools: BatchTools,
): Steps<CommandResult> {
  const isTxn = command.kind === 'txn';
  const txn = isTxn ? command.txn : { compare: [], success: [command], failure: [] };
  const source = new CommandSource(state, tools);
  const verdict = yield* evaluateTxn(txn, source, STORE_LIMITS.heldBytesPerTxnMax);
  if ('failure' in verdict) return failed(state, verdict.failure);
  const { changes, result } = verdict;
  yield* stageChanges(changes, state, tools);
  const { revision } = state;
  if (result === undefined) {
    // The proposer alone then builds the result, from history.
    const again = { kind: 'reevaluate', revision: source.revision } as const;
    return { kind: 'repeat', outcome: isTxn ? again : { kind: 'done', revision } };
  }
  state.readBytes += txnAnswerBytes(result, tools.tuning.batchLimits.bytesMax);
  if (isTxn) return { kind: 'txn', result };
  const only = result.results[0] as Extract<OperationResult, { kind: 'put' | 'deleteRange' }>;
  return { ...only, revision };
}

function* endLeases(
  state: StagedState,
  command: Extract<CommandBody, { kind: 'leaseRevoke' | 'leaseExpire' }>,
  term: number,
  tools: BatchTools,
): Steps<CommandResult> {
  if (command.kind === 'leaseRevoke') {
    const { leaseId } = command;
    if (state.lease(leaseId) === undefined) return failed(state, leaseNotFound(leaseId));
    const deleted = yield* stageLeaseEnds(new Set([leaseId]), state, tools);
    return { kind: 'leaseRevoke', revision: state.revision, deleted };
  }
  // Only an expiry proposed in the entry's own term may end leases (S40).
  const leaseIds = command.term === term ? command.leaseIds : [];
  const expired = leaseIds.filter((leaseId) => state.lease(leaseId) !== undefined);
  yield* stageLeaseEnds(new Set(expired), state, tools);
  return { kind: 'leaseExpire', revision: state.revision, expired };
}

/** Updates the member table for a `configuration` that takes effect at this entry. */
export function evaluateConfChange(
  state: StagedState,
  command: CommandBody | undefined,
  configuration: Configuration,
): void {
  const offered = command?.kind === 'memberChange' ? command.members : [];
  let table = afterConfiguration(state.members, configuration, offered);
  // An addition that takes effect may also give the other members URLs (S60).
  if (table.members.size > state.members.members.size) {
    for (const { memberId, address } of offered) table = afterMove(table, memberId, address);
  }
  state.members = table;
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
  state.authSteps.push({ change, before: state.auth, after: changed, revision: state.revision });
  state.auth = changed;
  return { kind: 'auth', revision: state.revision };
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

/** The result of a rejected command. */
function failed(state: StagedState, error: StoreError): CommandResult {
  return { kind: 'failed', revision: state.revision, error };
}
