/** Builds a node's core from its options. */
import { RawNode } from '../core';
import type { RaftNodeOptions } from './options';

const QUIET_HEARTBEAT_MS = 250;
/**
 * Pacing skips a heartbeat after an append and delivers ticks in batches, so a follower can count
 * three heartbeat intervals of silence from a healthy leader.
 */
const HEARTBEATS_PER_TIMEOUT_MIN = 4;

/** Heartbeats slow down by default only if the transport reveals a crashed leader (R14, R15). */
export function createCore(options: RaftNodeOptions): RawNode {
  const { memberId, wal, stateMachine, settings, random, transport, isRemovedMember } = options;
  const isPaced =
    transport.reportsDisconnects === true &&
    settings.electionTimeoutTicks >= HEARTBEATS_PER_TIMEOUT_MIN * settings.heartbeatTicks;
  const quietHeartbeatTicks = isPaced ? Math.ceil(QUIET_HEARTBEAT_MS / settings.tickMs) : 1;
  const { incarnation } = wal.identity;
  return new RawNode({
    config: { quietHeartbeatTicks, ...settings, id: memberId, incarnation, lostEnd: wal.lostEnd },
    log: wal.log,
    retainedIndex: () => wal.retained.index,
    lineage: wal.lineage,
    random,
    appliedIndex: stateMachine.applied().index,
    ...(isRemovedMember && { isRemovedMember }),
    ...(options.isMeantToVote && { isMeantToVote: options.isMeantToVote }),
    ...(options.isPassive && { isPassive: options.isPassive }),
  });
}
