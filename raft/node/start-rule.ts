/** Checks at startup that the log and the state machine are consistent (R44, R60). */
import { simpleConfState, type ConfState } from '../core';
import { raftError } from '../errors';
import { MISMATCHED_STATE_REMEDY } from '../wal/remedy';
import type { RaftNodeOptions } from './options';

/**
 * Throws `RAFT_LOG_DAMAGED` if the log does not continue what is applied: the store may lag behind
 * the log, never the other way round, since only what is durable in the log is applied (R28).
 * `openWal` has already recorded any snapshot that the state was installed from (R44). Returns the
 * configuration to start with, and sets it on the log (R42, R59).
 */
export function checkStart({
  stateMachine,
  wal,
  initialVoters,
}: Pick<RaftNodeOptions, 'stateMachine' | 'wal' | 'initialVoters'>): ConfState {
  const { log } = wal;
  const { index, term, confState } = stateMachine.applied();
  const refuse = (condition: string): never => {
    throw raftError(
      'RAFT_LOG_DAMAGED',
      `The WAL and the store are inconsistent: ${condition}. ${MISMATCHED_STATE_REMEDY}`,
    );
  };
  if (index > log.lastIndex()) {
    refuse(
      `the store has applied index ${String(index)}, and the log ends at ` +
        `${String(log.lastIndex())}: acknowledged entries are missing from the log`,
    );
  }
  if (index < log.firstIndex() - 1) {
    refuse(
      `the log begins at index ${String(log.firstIndex())}, and the store has applied only up to ` +
        `${String(index)}: entries between them are missing`,
    );
  }
  const held = log.termAt(index);
  if (held !== undefined && index > 0 && held !== term) {
    refuse(
      `the store applied index ${String(index)} of term ${String(term)}, and the log holds one of ` +
        `term ${String(held)}`,
    );
  }
  const isNew = confState.voters.length === 0;
  const start = isNew ? simpleConfState(initialVoters) : confState;
  log.setConfState(start);
  return start;
}
