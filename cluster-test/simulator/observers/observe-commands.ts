/** Reports the effects of an applied batch's commands to the checkers. */
import type { LeaseTimes } from '../../fault-injection/check/lease-times';
import type { RaftObserver } from '../../fault-injection/check/raft-observer';
import type { Simulator } from '../../../base/test-support/simulator/simulator';
import type { ObservedMember } from './observed-member';
import type { AppliedBatch } from './taps';

/** The checkers that follow commands. */
export interface CommandObservers {
  readonly simulator: Simulator;
  readonly raft: RaftObserver;
  readonly leases: LeaseTimes;
  readonly members: readonly ObservedMember[];
}

/** Reports each request that took effect, each lease's start and end, and log ids. */
export function observeCommands(observers: CommandObservers, batch: AppliedBatch): void {
  const { simulator, raft, leases, members } = observers;
  batch.entries.forEach(({ command, index }, i) => {
    const result = batch.outcome.results[i];
    if (command === undefined || result === undefined) return;
    const { memberId, incarnation, counter } = command.requestId;
    // A membership change carries a command with counter 0, which identifies no request.
    if (counter > 0) raft.requested(index, `${memberId} ${incarnation} ${counter}`);
    const { writeId } = command;
    if (writeId !== undefined && result.kind !== 'repeat' && result.kind !== 'failed') {
      raft.requested(index, `write ${writeId.sequence} of session ${writeId.sessionId}`);
    }
    if (command.kind === 'logId') {
      const member = members.find((each) => each.memberId === command.memberId);
      if (member !== undefined) member.logIdIndex = Math.min(member.logIdIndex, index);
    }
    if (result.kind === 'leaseGrant') leases.granted(result.leaseId, result.ttlSeconds);
    if (result.kind === 'leaseExpire') {
      for (const id of result.expired) leases.ended(id, simulator.nowMs);
    }
    if (result.kind === 'leaseRevoke' && command.kind === 'leaseRevoke') {
      leases.ended(command.leaseId, simulator.nowMs);
    }
  });
}
