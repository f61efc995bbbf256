/** Injects and clears faults in one member's process, disk and engine. */
import { mark } from '../../../base/mark';
import type { Fault } from './fault';
import type { ObservedMember } from '../observers/observed-member';
import { rotFile } from './rot';

/** Faults that leave the process alive. */
export type ProcessFault = Extract<Fault, { kind: 'pause' | 'slowCpu' | 'drift' | 'wallJump' }>;

/** Disk and engine faults that do not damage data at rest. */
export type DiskFault = Extract<
  Fault,
  { kind: 'slowDisk' | 'slowEngine' | 'snapshotSink' | 'failedSync' | 'ioError' | 'noSpace' }
>;

/** Faults that damage data at rest. */
export type DamageFault = Extract<Fault, { kind: 'logRot' | 'engineRot' | 'engineHole' }>;

/** Runs something later, unless the faults are over by then. */
export type After = (ms: number, run: () => void) => void;

const LATENCY_MAX_MS = 0.5;

/** Injects a process fault; false if the process is dead, or is to be paused and already is. */
export function disturbProcess(member: ObservedMember, fault: ProcessFault, after: After): boolean {
  const { process } = member;
  if (process?.isAlive !== true) return false;
  switch (fault.kind) {
    case 'pause':
      if (process.isPaused) return false;
      process.pause();
      after(fault.lastsMs, () => process.resume());
      return true;
    case 'slowCpu':
      process.costMs = fault.costMs;
      after(fault.lastsMs, () => (process.costMs = 0));
      return true;
    case 'drift':
      process.clock.drift(fault.rate);
      after(fault.lastsMs, () => process.clock.drift(1));
      return true;
    case 'wallJump':
      // The leader times the leases. The observers' checks stay the same after the jump.
      if (member.node?.status().role === 'leader') mark('wall-clock jump ignored');
      process.clock.jumpWall(fault.ms);
      return true;
  }
}

/** Injects a disk or engine fault. */
export function disturbDisk(member: ObservedMember, fault: DiskFault, after: After): void {
  const { disk } = member;
  const { conditions } = disk;
  switch (fault.kind) {
    case 'slowDisk':
      conditions.latencyMaxMs = fault.latencyMaxMs;
      after(fault.lastsMs, () => (conditions.latencyMaxMs = LATENCY_MAX_MS));
      return;
    case 'slowEngine':
      member.engineLatencyMaxMs = fault.latencyMaxMs;
      after(fault.lastsMs, () => (member.engineLatencyMaxMs = 0));
      return;
    case 'snapshotSink':
      member.sinkFailures = fault.times;
      return;
    case 'failedSync':
      conditions.isNextSyncFailing = true;
      return;
    case 'ioError':
      conditions.nextToFail = fault.operation;
      return;
    case 'noSpace':
      conditions.capacityBytes = disk.usedBytes() + fault.bytesLeft;
      after(fault.lastsMs, () => (conditions.capacityBytes = Infinity));
  }
}

/** Damages a stopped member's storage; false if there is nothing to damage. */
export function damageStored({ disk, engines }: ObservedMember, fault: DamageFault): boolean {
  const { current } = engines;
  switch (fault.kind) {
    case 'logRot':
      return rotFile(disk, 'wal', fault.rot);
    case 'engineRot':
      return current.flip(fault.where, fault.bit);
    case 'engineHole': {
      const batches = current.unsyncedBatches;
      if (batches > 0) current.loseBatch(Math.floor(fault.where * batches));
      return batches > 0;
    }
  }
}

/** Clears a member's armed crashes, slowdowns and disk faults. */
export function healMember(member: ObservedMember): void {
  member.disk.heal();
  member.crashInSteps = 0;
  member.crashInWrites = 0;
  member.crashInEngineWrites = 0;
  member.engineLatencyMaxMs = 0;
  member.sinkFailures = 0;
  member.isCrashingAfterVote = false;
  if (member.process !== undefined) member.process.costMs = 0;
}
