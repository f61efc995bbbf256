/** Assembles a member's storage as a replica does: LevelDB, the overlay, the state and its jobs. */
import type { Clock } from '../../../base/ports/clock';
import type { Disk } from '../../../base/ports/disk';
import type { FaultPoint } from '../../../base/ports/fault-point';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { openFilesLimit } from '../../../base/node';
import type { CommandBody } from '../../../store/command';
import { OverlayEngineSet } from '../../../store/engine';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import { Applier, QUOTA_BYTES } from '../../../store/replica';
import { assembleStore, type AssembledStore } from '../../../store/replica/assemble-store';
import { localMembership } from '../../../store/replica/local/local-membership';
import { addMemberJobs } from '../../../store/replica/maintenance/member-jobs';
import { otherCopiesFinder } from '../../../store/replica/maintenance/other-copies';
import { ReplicaState } from '../../../store/replica/replica-state';
import type { BatchResult } from '../../../store/state';
import { ScriptedProposer } from '../../../store/test-support/scripted-proposer';
import type { StoreTuning } from '../../../store/tuning';
import { MEMBER_ID } from '../model/plain';
import type { Settings } from '../plan/plan';

export const CLUSTER_ID = '00000000000000c1';
const OPEN_FILES_LIMIT = openFilesLimit();

/** The cluster's members. Only the first exists. */
export function peersOf({
  isSoleVoter,
}: Settings): { memberId: string; name: string; address: string }[] {
  const numbers = isSoleVoter ? [1] : [1, 2, 3];
  return numbers.map((n) => ({
    memberId: `000000000000000${n}`,
    name: `m${n}`,
    address: `m${n}:1`,
  }));
}

export interface StackOptions {
  readonly root: string;
  readonly disk: Disk;
  readonly settings: Settings;
  readonly tuning: StoreTuning;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly faults: FaultPoint;
  /** Ends the waits for space and descriptors. */
  readonly signal: AbortSignal;
  /** Gets the commands of the member's own jobs. */
  readonly submit: (body: CommandBody) => Promise<unknown>;
  readonly onApplied: (outcome: BatchResult) => void;
  /** The member's process would exit. */
  readonly fail: (error: unknown) => void;
}

export interface Stack {
  readonly engines: OverlayEngineSet;
  readonly state: ReplicaState;
  readonly applier: Applier;
  readonly assembled: AssembledStore;
}

export async function openStack(options: StackOptions): Promise<Stack> {
  const { settings, tuning, clock, faults, signal, fail } = options;
  const level = new LevelEngineSet({ ...options, openFilesLimit: OPEN_FILES_LIMIT });
  const overlay = { clock, faults, limits: tuning.overlay, onFailure: fail };
  const engines = new OverlayEngineSet(level, overlay);
  const opened: { parts?: Parts } = {};
  try {
    const state = await ReplicaState.open({
      ...options,
      engines,
      engine: await engines.open({ isOnlyCopy: settings.isSoleVoter }),
      memberId: MEMBER_ID,
      store: {
        clusterId: CLUSTER_ID,
        initialMembers: peersOf(settings),
        retainsHistory: settings.undeleteKeptMs > 0,
        tuning,
        clock,
        faults,
        onApplied: (outcome) => {
          opened.parts?.applier.visible(outcome);
          options.onApplied(outcome);
        },
      },
      onDamage: fail,
    });
    await state.installed();
    opened.parts = startParts(state, engines, options);
    level.waitOnShortage({ clock, signal, begin: () => () => undefined });
    return { engines, state, ...opened.parts };
  } catch (error) {
    await engines.close();
    throw error;
  }
}

type Parts = Pick<Stack, 'applier' | 'assembled'>;

function startParts(state: ReplicaState, engines: OverlayEngineSet, options: StackOptions): Parts {
  const { settings, root, disk } = options;
  const applier = new Applier(state);
  const withoutRaft = (): Promise<never> => Promise.reject(new Error('This member has no Raft'));
  const assembled = assembleStore({
    ...options,
    state,
    applier,
    proposer: new ScriptedProposer(),
    log: { entriesAfter: () => [], append: () => undefined, commitIndex: () => 0 },
    // Leases end only by the plan's commands.
    leaseClock: new ManualClock(),
    memberId: MEMBER_ID,
    incarnation: 1,
    electionTimeoutMs: 500,
    historyKeptMs: 0,
    askLeader: withoutRaft,
    status: withoutRaft,
    transfer: withoutRaft,
    membership: () => localMembership(MEMBER_ID, () => 0),
    onApplied: () => undefined,
  });
  addMemberJobs(assembled.scheduler, {
    ...options,
    state,
    memberId: MEMBER_ID,
    location: root,
    quotaBytes: settings.quotaBytes ?? QUOTA_BYTES,
    indexBytes: settings.indexBytes ?? Infinity,
    undeleteKeptMs: settings.undeleteKeptMs,
    otherCopies: otherCopiesFinder({ engines, disk }),
    isLeader: () => true,
    hasLeader: () => true,
    commitIndex: () => state.current.applied().index,
    clusterCommitIndex: () => state.current.applied().index,
    send: () => undefined,
    onWhole: () => Promise.resolve(),
  });
  return { applier, assembled };
}
