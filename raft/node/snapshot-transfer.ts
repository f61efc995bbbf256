/** Combines sending snapshots as leader with installing them as follower. */
import { membersOf, type ConfState, type RawNode, type Ready } from '../core';
import type { SnapshotReceiver } from '../transport';
import type { ApplyPipeline } from './apply-pipeline';
import type { HistoryGuard } from './history-guard';
import type { RaftNodeOptions } from './options';
import { SnapshotInstaller } from './snapshot-install';
import { SnapshotSender } from './snapshot-sender';

/** The parts of the node that a {@link SnapshotTransfer} uses. */
export interface SnapshotTransferOptions {
  readonly options: RaftNodeOptions;
  readonly core: RawNode;
  readonly apply: ApplyPipeline;
  readonly guard: HistoryGuard;
  /** Carries out a Ready whose snapshot, if it had one, is installed. */
  readonly carryOut: (ready: Ready) => void;
  /** The core received input, so a turn is due. */
  readonly onProgress: () => void;
  /**
   * The process must end (R95). It might otherwise go on with a state that does not match its log.
   */
  readonly onFailure: (error: unknown) => void;
}

const AT_ONCE_MAX = 2;

/** Sends and installs one member's snapshots. */
export class SnapshotTransfer {
  readonly sender: SnapshotSender;
  readonly #core: RawNode;
  readonly #installer: SnapshotInstaller;

  constructor({ options, ...context }: SnapshotTransferOptions) {
    const { core, onProgress, onFailure } = context;
    const { electionTimeoutTicks, tickMs } = options.settings;
    this.#core = core;
    this.#installer = new SnapshotInstaller({ ...options, ...context });
    this.sender = new SnapshotSender({
      ...options,
      atOnceMax: options.snapshotsAtOnceMax ?? AT_ONCE_MAX,
      retryMs: electionTimeoutTicks * tickMs,
      onFailed: (id) => {
        try {
          core.reportSnapshot(id, 'failed');
          onProgress();
        } catch (error) {
          onFailure(error);
        }
      },
    });
  }

  /** The transport's handler for incoming snapshots. */
  get receiver(): SnapshotReceiver {
    return this.#installer;
  }

  /** Handles a Ready's snapshot work; returns true if the Ready is held for an installation. */
  take(ready: Ready): boolean {
    if (ready.snapshotsDue.length > 0) {
      this.sender.due(ready.snapshotsDue, this.#core.status().term);
    }
    const isHeld = ready.snapshot !== undefined || this.#installer.isInstalling;
    if (isHeld) this.#installer.hold(ready);
    return isHeld;
  }

  /** Called once the core has no more Readys in this turn. */
  endTurn(): void {
    this.#installer.dropUnwanted();
  }

  /** Cancels all transfers when this member's term as leader ends. */
  onLeaderChange(): void {
    this.sender.keepOnly(() => false);
  }

  /** Cancels transfers to removed members. */
  onConfChange(confState: ConfState): void {
    const members = new Set(membersOf(confState));
    this.sender.keepOnly((id) => members.has(id));
  }

  /** Cancels outgoing transfers for good. */
  stopSending(): Promise<void> {
    return this.sender.stop();
  }

  /** Starts no further step of an installation. */
  stopInstalling(): Promise<void> {
    return this.#installer.stop();
  }
}
