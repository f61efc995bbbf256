/** The members of a simulated run: what outlives their processes, and how they differ. */
import type { RaftNode, RaftSettings } from '../../../raft';
import { decodeBatch } from '../../../raft/transport/codec';
import type { MemoryHome } from '../../../store/engine';
import type { Replica } from '../../../store/replica';
import type { StateStore } from '../../../store/state';
import type { Injuries } from './endings';
import type { FaultyProcess } from '../engine/faulty-process';
import type { SimDisk } from '../devices/sim-disk';

/** Each is a disk, an engine and a log of its own. */
export const MEMBERS_MAX = 24;

/** One member; its disk and engines outlive its processes. */
export interface ObservedMember {
  readonly name: string;
  readonly memberId: string;
  readonly address: string;
  readonly disk: SimDisk;
  engines: MemoryHome;
  process: FaultyProcess | undefined;
  node: RaftNode | undefined;
  state: StateStore | undefined;
  replica: Replica | undefined;
  /** What its state had applied when it was opened: no later power cut takes that back. */
  openedIndex: number;
  lives: number;
  /** The life ends at the so-manieth step or change of the disk from now. */
  crashInSteps: number;
  crashInWrites: number;
  /** The life ends as soon as its next vote is on its way. */
  isCrashingAfterVote: boolean;
  /** Its life, or that of all, ends at the so-manieth write or flush of its engines from now. */
  crashInEngineWrites: number;
  /** Each write and flush of its engines takes up to so long. */
  engineLatencyMaxMs: number;
  /** So many writes of a snapshot that is being received fail. */
  sinkFailures: number;
  /** What its last status said. */
  said: string;
  readonly injuries: Injuries;
  /** Its process has died since it was started last, and nobody has opened its engines since. */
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
    lives: 0,
    crashInSteps: 0,
    crashInWrites: 0,
    isCrashingAfterVote: false,
    crashInEngineWrites: 0,
    engineLatencyMaxMs: 0,
    sinkFailures: 0,
    said: '',
    injuries: { isDamaged: false, isFailed: false, isToLeave: false, isWiped: false },
    hasDied: false,
  };
}

/** Where a member listens. */
export function addressOf(name: string): string {
  return `${name}:1`;
}

/** What a member is told of others: the first know each other, a joiner whoever is there. */
export function peersOf(
  members: readonly ObservedMember[],
): { memberId: string; name: string; address: string }[] {
  return members.map(({ memberId, name, address }) => ({ memberId, name, address }));
}

/** Limits of a member that loses patience before the others. */
export function hasty(raft: RaftSettings): RaftSettings {
  const half = Math.floor(raft.electionTimeoutTicks / 2);
  return { ...raft, electionTimeoutTicks: Math.max(half, raft.heartbeatTicks + 1) };
}

/** A doubled question for work would be two, and links of the real world double nothing. */
export function asksForNothing(frame: Uint8Array): boolean {
  return decodeBatch(frame).messages.every(({ kind }) => kind !== 'propose');
}
