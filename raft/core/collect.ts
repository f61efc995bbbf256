/**
 * Collects pending work into a Ready (ready.ts). The leader defers its appends and its read round
 * to this point, so that one append and one round cover the whole turn (Raft §10.2.2).
 */
import { assert } from '../../base/assert';
import { sendHeartbeats } from './heartbeat';
import { beginRound, isRoundDue } from './read-index';
import type { Ready } from './ready';
import { sendAppends } from './replication';
import { takeSnapshotsDue } from './snapshot';
import { hardStateOf, type RaftState } from './state';
import type { HardState, SoftState } from './types';

/** Whether {@link collect} would find anything. */
export function hasWork(state: RaftState): boolean {
  return (
    (state.role === 'leader' && (state.isAppendDue || isRoundDue(state))) ||
    state.messages.length > 0 ||
    state.messagesAfterAppend.length > 0 ||
    state.readStates.length > 0 ||
    state.snapshotsDue.length > 0 ||
    state.retainedDue.length > 0 ||
    state.log.hasSnapshotToInstall ||
    state.log.hasEntriesToWrite ||
    state.log.hasAppliable(state.config.maxCommittedBytesPerReady) ||
    isHardStateChanged(state) ||
    isSoftStateChanged(state)
  );
}

/** Returns the pending work and clears it, so that nothing is handed out twice. */
export function collect(state: RaftState): Ready {
  if (state.role === 'leader') {
    if (isRoundDue(state) && beginRound(state)) sendHeartbeats(state);
    if (state.isAppendDue) sendAppends(state);
  }
  const before = state.handedHardState;
  const hardState = isHardStateChanged(state) ? hardStateOf(state) : undefined;
  const softState = isSoftStateChanged(state) ? softStateOf(state) : undefined;
  const snapshot = state.log.handSnapshot();
  const write = state.log.handToWriter();
  const ready: Ready = {
    softState,
    hardState,
    entries: write?.entries ?? [],
    appendAck: write?.ack,
    snapshot,
    snapshotsDue: takeSnapshotsDue(state),
    ...(state.retainedDue.length > 0 && { retainedDue: state.retainedDue.splice(0) }),
    committedEntries: state.log.handToApply(state.config.maxCommittedBytesPerReady),
    readStates: state.readStates,
    messages: state.messages,
    messagesAfterAppend: state.messagesAfterAppend,
    mustSync:
      snapshot !== undefined ||
      write !== undefined ||
      (hardState !== undefined && isVoteOrTermNew(before, hardState)),
  };
  assert(
    hardState === undefined || hardState.commitIndex >= before.commitIndex,
    'a stored commitIndex never falls',
    { before: before.commitIndex },
  );
  if (hardState !== undefined) state.handedHardState = hardState;
  if (softState !== undefined) state.handedSoftState = softState;
  state.readStates = [];
  state.messages = [];
  state.messagesAfterAppend = [];
  return ready;
}

function isVoteOrTermNew(before: HardState, now: HardState): boolean {
  return before.term !== now.term || before.vote !== now.vote;
}

function isHardStateChanged(state: RaftState): boolean {
  const handed = state.handedHardState;
  return (
    handed.term !== state.term ||
    handed.vote !== state.vote ||
    handed.commitIndex !== state.log.commitIndex
  );
}

function isSoftStateChanged(state: RaftState): boolean {
  const handed = state.handedSoftState;
  return handed.role !== state.role || handed.leaderId !== state.leaderId;
}

function softStateOf(state: RaftState): SoftState {
  return { role: state.role, leaderId: state.leaderId };
}
