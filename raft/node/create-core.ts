/** Builds a node's core from its options. */
import { RawNode } from '../core';
import type { RaftNodeOptions } from './options';

const QUIET_HEARTBEAT_MS = 250;

/** Heartbeats slow down by default only if the transport reveals a crashed leader (R14, R15). */
export function createCore(options: RaftNodeOptions): RawNode {
  const { memberId, wal, stateMachine, settings, random, transport, isRemovedMember } = options;
  const quietHeartbeatTicks =
    transport.reportsDisconnects === true ? Math.ceil(QUIET_HEARTBEAT_MS / settings.tickMs) : 1;
  const { incarnation } = wal.identity;
  return new RawNode({
    config: { quietHeartbeatTicks, ...settings, id: memberId, incarnation },
    log: wal.log,
    random,
    appliedIndex: stateMachine.applied().index,
    ...(isRemovedMember && { isRemovedMember }),
    ...(options.isPassive && { isPassive: options.isPassive }),
  });
}
