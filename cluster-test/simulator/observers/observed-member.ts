/** The per-member state and settings of a simulated run. */
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import type { RaftNode, RaftSettings } from '../../../raft';
import { decodeBatch } from '../../../raft/transport/codec';
import type { MemoryEngineSet } from '../../../store/engine';
import type { Replica, ReplicaConfig } from '../../../store/replica';
import type { StateStore } from '../../../store/state';
import { observeRebuilds } from '../../../store/test-support/observe-rebuilds';
import type { StoreTuning } from '../../../store/tuning';
import {
  SNAPSHOT_BEGUN,
  snapshotKey,
  type MemberPosition,
} from '../../fault-injection/check/catch-up-check';
import { drawTuning } from '../../fault-injection/harness/draw-tuning';
import type { Swarm } from '../faults/swarm';
import type { Injuries } from './endings';
import type { FaultyProcess } from '../../../base/test-support/simulator/faulty-process';
import type { SimDisk } from '../../../base/test-support/simulator/sim-disk';

/** Limit on members per run; each costs a disk, an engine and a log. */
export const MEMBERS_MAX = 24;

/** One member; its disk and engines outlive its processes. */
export interface ObservedMember {
  readonly name: string;
  /** A member that heals gets its id when it starts, and the address of its predecessor. */
  memberId: string;
  address: string;
  readonly disk: SimDisk;
  engines: MemoryEngineSet;
  process: FaultyProcess | undefined;
  node: RaftNode | undefined;
  state: StateStore | undefined;
  replica: Replica | undefined;
  /** The applied index when its state was opened, which no later power cut can undo. */
  openedIndex: number;
  /** The applied index that its state held durably when it was last seen running. */
  durableIndex: number;
  /** The index of the entry that records its log id; infinite until one is applied. */
  logIdIndex: number;
  lives: number;
  /** Countdowns to a crash, in steps and in disk changes; 0 if not armed. */
  crashInSteps: number;
  crashInWrites: number;
  /** Crash as soon as the next granted vote is sent. */
  isCrashingAfterVote: boolean;
  /** Countdown to a power cut of all members, in writes and flushes of this member's engines. */
  crashInEngineWrites: number;
  /** Maximum latency of an engine write or flush. */
  engineLatencyMaxMs: number;
  /** The number of incoming snapshot writes still to fail. */
  sinkFailures: number;
  /** The extra latency of its next write of an incoming state. */
  sinkDelayMs: number;
  /** How many snapshots and rebuilds it has begun to receive. */
  snapshots: number;
  lastSnapshot: string;
  /** The member's last status line in the trace. */
  said: string;
  readonly injuries: Injuries;
  /** The process was killed without a power cut, and its engines have not been reopened since. */
  hasDied: boolean;
}

/** A member that was never started. */
export function newMember(
  name: string,
  number: number,
  { disk, engines }: Pick<ObservedMember, 'disk' | 'engines'>,
): ObservedMember {
  return {
    name,
    memberId: `00000000000000${number.toString(16)}`,
    address: addressOf(name),
    disk,
    engines,
    process: undefined,
    node: undefined,
    state: undefined,
    replica: undefined,
    openedIndex: 0,
    durableIndex: 0,
    logIdIndex: Infinity,
    lives: 0,
    crashInSteps: 0,
    crashInWrites: 0,
    isCrashingAfterVote: false,
    crashInEngineWrites: 0,
    engineLatencyMaxMs: 0,
    sinkFailures: 0,
    sinkDelayMs: 0,
    snapshots: 0,
    lastSnapshot: '',
    said: '',
    injuries: {
      isDamaged: false,
      isStateDamaged: false,
      isFailed: false,
      isToLeave: false,
      isWiped: false,
    },
    hasDied: false,
  };
}

/** A replica's logger that counts the member's snapshots and rebuilds, and reports each rebuild. */
export function observeTransfers(
  member: ObservedMember,
  onRebuild: (damage: string) => void,
): Logger {
  const logger = observeRebuilds((damage) => {
    member.snapshots += 1;
    onRebuild(damage);
  });
  return {
    ...logger,
    info: (message, fields) => {
      if (message !== SNAPSHOT_BEGUN || member.lastSnapshot === snapshotKey(fields)) return;
      member.lastSnapshot = snapshotKey(fields);
      member.snapshots += 1;
    },
  };
}

/** The member as the check of catching up sees it. */
export function positionOf({ name, node, state, snapshots }: ObservedMember): MemberPosition {
  const term = node?.leadership().term ?? 0;
  return { name, term, appliedIndex: state?.applied().index ?? 0, snapshots };
}

/** Where a member listens. */
export function addressOf(name: string): string {
  return `${name}:1`;
}

/** Converts members to the `peers` of a replica's configuration. */
export function peersOf(
  members: readonly ObservedMember[],
): { memberId: string; name: string; address: string }[] {
  return members.map(({ memberId, name, address }) => ({ memberId, name, address }));
}

/** Raft settings with half the election timeout, so that this member campaigns first. */
export function hasty(raft: RaftSettings): RaftSettings {
  const half = Math.floor(raft.electionTimeoutTicks / 2);
  return { ...raft, electionTimeoutTicks: Math.max(half, raft.heartbeatTicks + 1) };
}

/** Whether a frame has no proposal. A duplicate would apply twice, and real links make none. */
export function asksForNothing(frame: Uint8Array): boolean {
  return decodeBatch(frame).messages.every(({ kind }) => kind !== 'propose');
}

/** Thresholds at which a few keys split pages, fill the cache, and make a large delete. */
function drawIndexTuning(random: Random): Partial<StoreTuning> {
  const { index, storedIndex, compactionSlice, batchLimits, recordCache } = drawTuning(random);
  const keysMax = random.pick([1, 2, batchLimits.keysMax]);
  const drawn = { index, storedIndex, compactionSlice, recordCache };
  return { ...drawn, batchLimits: { ...batchLimits, keysMax } };
}

/** The limits and periods that a swarm gives a replica. `random` is for those of its own. */
export function limitsOf(swarm: Swarm, random: Random): Partial<ReplicaConfig> {
  return {
    walSegmentBytes: swarm.walSegmentBytes,
    walBatchEntriesMax: swarm.walBatchEntriesMax,
    retention: swarm.retention,
    ...(swarm.snapshotStream !== undefined && { snapshotStream: swarm.snapshotStream }),
    historyKeptMs: swarm.historyKeptMs,
    undeleteKeptMs: swarm.undeleteKeptMs,
    sessionsMax: swarm.sessionsMax,
    ...swarm.periods,
    tuning: {
      ...(swarm.hasTinyIndex === true && drawIndexTuning(random)),
      ...(swarm.sendsFiles === true && { filesBytesMin: 0 }),
      ...(swarm.flushEveryEntries > 0 && { flushEntries: swarm.flushEveryEntries }),
    },
  };
}
