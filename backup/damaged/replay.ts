/** Applies the rest of the WAL to a salvaged state, and notes what that puts in doubt. */
import type { Disk } from '../../base/ports/disk';
import type { Entry, RepairOptions, SnapshotMeta } from '../../raft';
import { assessRemains, readAllRuns, type AllRuns } from '../../raft/wal/assess';
import { foreignRuns } from '../../raft/wal';
import { ROOT } from '../../store/auth';
import type { Command } from '../../store/command';
import { asRange } from '../../store/key-range';
import type { Operation, Revision, Txn } from '../../store/kv';
import { checkReadRevision, type AppliedRecord } from '../../store/mvcc';
import { decodeEntry, isLogDeferred } from '../../store/replica';
import type { StateStore } from '../../store/state';
import { ALL_KEYS, type Doubts } from './doubts';

/** The readable entries after a position. */
export interface WalTail {
  /** The entries that follow it without a gap. */
  readonly entries: readonly Entry[];
  /** Undefined if the WAL has lost nothing. Otherwise the entries after the first gap. */
  readonly afterGap: readonly Entry[] | undefined;
}

/** What is readable of a WAL. */
export interface WalRemains {
  /** All entries, in no particular order. */
  readonly entries: readonly Entry[];
  readonly runs: AllRuns | undefined;
  readonly tailAfter: (position: AppliedRecord) => WalTail;
}

/** Reads a WAL, with or without holes. */
export async function readWal(
  disk: Disk,
  others: Pick<RepairOptions, 'from' | 'clusterId'>,
): Promise<WalRemains> {
  const remains = await readAllRuns(disk, 'wal');
  const foreign = await foreignRuns({ ...others, directory: 'wal' }, remains?.runs ?? []);
  const entries = remains?.runs.flatMap((each) => each.entries) ?? [];
  const hasNeverRun = remains === undefined && (await isLogDeferred(disk, 1));
  const tailAfter = (position: AppliedRecord): WalTail => {
    if (remains !== undefined) return tailOf(remains, foreign, position);
    return { entries: [], afterGap: hasNeverRun && position.index === 1 ? undefined : [] };
  };
  return { entries, runs: remains, tailAfter };
}

function tailOf(
  remains: AllRuns,
  foreign: AllRuns['runs'],
  { index, term, configuration }: AppliedRecord,
): WalTail {
  const applied = { index, term, confState: configuration } as SnapshotMeta;
  const { run, isComplete } = assessRemains(remains, applied, foreign);
  const entries = run.entries.filter((entry) => entry.index > index);
  if (isComplete) return { entries, afterGap: undefined };
  const afterGap: Entry[] = [];
  for (const entry of remains.runs.flatMap((each) => each.entries)) {
    const last = afterGap.at(-1) ?? entries.at(-1) ?? applied;
    if (entry.index > last.index && entry.term >= last.term) afterGap.push(entry);
  }
  return { entries, afterGap };
}

/** The state to replay on. Nothing that needs the revision precedes a restore's raise (S97). */
export async function afterRaise(state: StateStore, { entries }: WalTail): Promise<StateStore> {
  for (const entry of entries) {
    const { command } = decodeEntry(entry);
    if (command?.kind !== 'raiseRevision' || command.from !== state.revision()) continue;
    return state.raiseRevision(command.revision);
  }
  return state;
}

/** The member whose tail is replayed. */
export interface ReplayedMember {
  readonly memberId: string;
  /** A file beside its WAL shows that authentication has been enabled. */
  readonly hasSeenAuth: boolean;
}

/** Applies a tail, committed or not, as `applyWholeLog` does. */
export async function replay(
  state: StateStore,
  { entries, afterGap }: WalTail,
  doubts: Doubts,
  { memberId, hasSeenAuth }: ReplayedMember,
): Promise<void> {
  for (const entry of entries) await applyEntry(state, entry, doubts, memberId);
  if (afterGap === undefined) return;
  doubts.keys.lostWrites.add(ALL_KEYS);
  // The file follows an `auth enable` by a moment. That needs root, whose creation raises the
  // revision that the callers of later writes name.
  const { users, revision } = state.auth();
  const mayHaveAuth =
    doubts.isAuthInDoubt ||
    hasSeenAuth ||
    users.has(ROOT) ||
    afterGap.some((entry) => (decodeEntry(entry).command?.caller?.authRevision ?? 0) > revision);
  doubts.loseTrack();
  doubts.authSwitch = mayHaveAuth;
  for (const entry of afterGap) await applyEntry(state, entry, doubts, memberId);
}

async function applyEntry(
  state: StateStore,
  entry: Entry,
  doubts: Doubts,
  memberId: string,
): Promise<void> {
  const { command, isConfChange } = decodeEntry(entry);
  // The state has no members, and the alarms of a removed member do not count.
  const isOthersAlarm = command?.kind === 'alarm' && command.alarm.memberId !== memberId;
  doubts.commands ||= isOthersAlarm || (isConfChange === true && state.alarms().length > 0);
  for (const leaseId of command
    ? doubts.follow(command, entry.index, state.auth().isEnabled)
    : []) {
    for (const key of state.index.keysOfLease(leaseId)) doubts.keys.replayed.add(asRange({ key }));
  }
  const { index, confState } = state.applied();
  const replayed = command && replayable(command, state, doubts);
  await state.apply([{ index: index + 1, term: entry.term, command: replayed }], confState);
}

/** Leaves out the checks that lack their data. Most commands have passed them. */
function replayable(command: Command, state: StateStore, doubts: Doubts): Command | undefined {
  if (command.kind === 'memberChange' || command.kind === 'memberMove') return undefined;
  if (command.kind === 'logId') return undefined;
  if (doubts.commands && (command.kind === 'openSession' || command.kind === 'alarm')) {
    return undefined;
  }
  const { caller, writeId, ...body } = command;
  const known = { revision: state.revision(), compactRevision: state.compactRevision() };
  const isReadable = (revision: Revision): boolean => !checkReadRevision(revision, known);
  return {
    ...(body.kind === 'txn' ? { ...body, txn: withoutHistory(body.txn, isReadable) } : body),
    ...(caller && !doubts.isAuthInDoubt && { caller }),
    ...(!doubts.commands && { writeId }),
  };
}

/** A read of an older revision matters only if it fails the transaction. */
function withoutHistory(txn: Txn, isReadable: (revision: Revision) => boolean): Txn {
  const rewrite = (step: Operation): Operation => {
    if (step.kind === 'txn') return { ...step, txn: withoutHistory(step.txn, isReadable) };
    if (step.kind !== 'range' || !isReadable(step.revision)) return step;
    return { ...step, revision: 0 as Revision };
  };
  return { ...txn, success: txn.success.map(rewrite), failure: txn.failure.map(rewrite) };
}
