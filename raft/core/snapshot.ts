/**
 * Snapshots in the core (Raft §5): which members need one, and how receiving one changes the log.
 * The content travels on separate connections and never passes through the core (N7, N11):
 *
 *     leader: entries needed are gone ──> snapshotting, Ready.snapshotsDue ──> driver sends
 *     receiver's driver: all there, checked, synced beside the state ──> step(installSnapshot)
 *     receiver: R41 ──> Ready.snapshot ──> driver installs ──> storageInstalled ──> response
 *     leader: response, or reportSnapshot(failed) ──> replicate, or probe
 *
 * A lost message must not leave the member stuck (R45). The leader detects a successful install by
 * itself: each heartbeat response triggers an empty append at the snapshot's end, which the member
 * then accepts. It cannot detect that the sender gave up, so it requests another snapshot for a
 * member that is still behind after `snapshotRetryTicks`.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { InstallSnapshot, InstallSnapshotResponse } from './message';
import { becomeSnapshotting, failSnapshot, finishSnapshot, type Progress } from './progress';
import { send, type RaftState } from './state';
import type { Index, MemberId } from './types';

/** The `sinceTick` of a snapshot that is not requested yet. */
const NOT_REQUESTED = -Infinity;

/** The driver's report on a snapshot transfer. The receiving member reports success. */
export type SnapshotOutcome = 'failed';

/**
 * Handles a fully received snapshot from the current term's leader (see `step.ts`). The response is
 * sent only once the state that it reports is durable.
 */
export function handleInstallSnapshot(state: RaftState, message: InstallSnapshot): void {
  const { log, tracker } = state;
  const { meta } = message;
  assert(meta.index > 0 && meta.term > 0, 'a snapshot stands for something', { ...meta });
  if (meta.index <= log.commitIndex) {
    mark('old snapshot not installed');
  } else if (log.holds(meta)) {
    // The logs match up to the snapshot, so commit that far and keep the later entries (R41).
    mark('snapshot of what the log holds');
    log.commitTo(meta.index);
  } else {
    log.restore(meta);
    // The snapshot's configuration replaces the one from the discarded log (R42).
    tracker.restore(meta.confState, (meta.index + 1) as Index);
  }
  send(state, {
    kind: 'installSnapshotResponse',
    from: state.config.id,
    to: message.from,
    term: state.term,
    index: log.commitIndex,
    isInstalled: true,
  });
}

/** Resumes replication from the commit index that the member reports after a snapshot. */
export function handleInstallSnapshotResponse(
  state: RaftState,
  message: InstallSnapshotResponse,
): void {
  const progress = state.tracker.progressOf(message.from);
  if (state.role !== 'leader' || progress === undefined) return;
  if (message.from === state.config.id) return;
  progress.isRecentlyActive = true;
  state.isAppendDue = true;
  if (!message.isInstalled) {
    failSnapshot(progress);
    return;
  }
  // Only committed entries are known to match on both sides (R26).
  const match = Math.min(message.index, state.log.commitIndex) as Index;
  finishSnapshot(progress, match, state.tracker.inflightLimits);
}

/** Handles a failed snapshot transfer: probing resumes when the member responds (R45). */
export function handleSnapshotReport(
  state: RaftState,
  id: MemberId,
  outcome: SnapshotOutcome,
): void {
  const progress = state.tracker.progressOf(id);
  if (state.role !== 'leader' || progress === undefined) return;
  if (progress.flow.kind !== 'snapshotting') return;
  mark(`snapshot ${outcome}`);
  failSnapshot(progress);
}

/** Requests a snapshot for the member. One taken now covers everything applied here. */
export function needSnapshot(state: RaftState, id: MemberId, progress: Progress): void {
  mark('follower needs a snapshot');
  becomeSnapshotting(progress, pendingIndexOf(state, progress), state.tickCount);
  noteDue(state, id);
}

/**
 * Leaves the request to the member's next rejection. Its position may be outdated: one that has
 * rebuilt its state from a peer is further on, and needs only the retained log (R113).
 */
export function probeBeforeSnapshot(state: RaftState, progress: Progress): void {
  becomeSnapshotting(progress, pendingIndexOf(state, progress), NOT_REQUESTED);
}

function pendingIndexOf({ log }: RaftState, { match }: Progress): Index {
  return Math.max(log.firstIndex - 1, log.appliedIndex, match) as Index;
}

/**
 * Handles a rejected probe from a member that awaits a snapshot. That is normal during the
 * transfer; after `snapshotRetryTicks` another snapshot is requested. But if its log ends in the
 * retained one, it has rebuilt its state or its response was lost, and appends are tried once.
 */
export function noteStillBehind(
  state: RaftState,
  id: MemberId,
  progress: Progress,
  hintIndex: Index,
): void {
  const { flow } = progress;
  if (flow.kind !== 'snapshotting') return;
  if (hintIndex > progress.triedIndex && hintIndex >= state.retainedIndex()) {
    progress.triedIndex = hintIndex;
    // The probe at `next` is rejected as well, and that leads to the member's position.
    progress.flow = { kind: 'probe', isPaused: false };
    state.isAppendDue = true;
    return;
  }
  if (state.tickCount - flow.sinceTick < state.config.snapshotRetryTicks) return;
  if (flow.sinceTick !== NOT_REQUESTED) mark('snapshot report lost');
  needSnapshot(state, id, progress);
}

/** Takes the members for `Ready.snapshotsDue`, except those that have caught up since. */
export function takeSnapshotsDue(state: RaftState): readonly MemberId[] {
  if (state.snapshotsDue.length === 0) return [];
  const due = state.snapshotsDue.filter(
    (id) => state.tracker.progressOf(id)?.flow.kind === 'snapshotting',
  );
  state.snapshotsDue = [];
  return due;
}

function noteDue(state: RaftState, id: MemberId): void {
  if (!state.snapshotsDue.includes(id)) state.snapshotsDue.push(id);
}
