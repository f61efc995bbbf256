/**
 * Installs received snapshots (Raft §5, R43). This order makes a crash at any step harmless:
 *
 *   received, verified, synced beside the current state -> core: R41 -> Ready.snapshot
 *     -> apply pauses, queued entries are dropped
 *     -> stateMachine.install: the pointer switches
 *     -> wal.installSnapshot: the log's mark, after all earlier writes
 *     -> core.storageInstalled -> stateMachine.installed: the old state is deleted
 *     -> the rest of that Ready and of later ones, including the response
 *
 * A crash between the pointer switch and the mark is repaired at startup (R44). The loop keeps
 * ticking and reading messages meanwhile; only storage, and the messages that depend on it, wait.
 */
import { assert } from '../../base/assert';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import { logSnapshotProgress, type SnapshotProgress } from '../../base/snapshot-progress';
import type { InstallSnapshot, MemberId, RawNode, Ready, SnapshotMeta } from '../core';
import type { SnapshotOffer, SnapshotReceiver, SnapshotSink, SnapshotVerdict } from '../transport';
import type { Wal } from '../wal';
import type { ApplyPipeline } from './apply-pipeline';
import type { HistoryGuard } from './history-guard';
import type { AnyStateMachine } from './state-machine';

/** The components that a {@link SnapshotInstaller} coordinates. */
export interface SnapshotInstallerOptions {
  readonly memberId: MemberId;
  readonly core: RawNode;
  readonly wal: Wal;
  readonly stateMachine: AnyStateMachine;
  readonly apply: ApplyPipeline;
  readonly guard: HistoryGuard;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Carries out a Ready whose snapshot, if it had one, is installed. */
  readonly carryOut: (ready: Ready) => void;
  /** The core received input, so a turn is due. */
  readonly onProgress: () => void;
  /**
   * The process must end (R95). It might otherwise go on with a state that does not match its log.
   */
  readonly onFailure: (error: unknown) => void;
}

interface Received {
  readonly meta: SnapshotMeta;
  readonly sink: SnapshotSink;
}

/** Receives snapshots and installs them. */
export class SnapshotInstaller implements SnapshotReceiver {
  /** Logs the progress of the snapshot that was opened last. */
  progress: SnapshotProgress = () => undefined;
  readonly #options: SnapshotInstallerOptions;
  /** Fully received, but not yet returned by the core in a Ready. */
  #received: Received | undefined;
  #held: Ready[] = [];
  #isRunning = false;
  #isStopped = false;
  #run: Promise<void> = Promise.resolve();
  #cleanup: Promise<void> = Promise.resolve();
  #installs = 0;

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
  }

  /** Whether Readys are to be given to {@link hold} for now. */
  get isInstalling(): boolean {
    return this.#isRunning;
  }

  async judge(offer: SnapshotOffer): Promise<SnapshotVerdict> {
    const { core, guard } = this.#options;
    await this.#run;
    await this.#cleanup;
    if (this.#isStopped) return { kind: 'refused', reason: 'member is shutting down' };
    const { term, commitIndex } = core.status();
    if (offer.term < term)
      return { kind: 'refused', reason: `the receiver is at term ${String(term)}` };
    if (!guard.admits(this.#messageOf(offer), offer.history)) {
      return { kind: 'refused', reason: 'the members have different histories' };
    }
    const { index, term: metaTerm } = offer.meta;
    if (index > commitIndex && core.termAt(index) !== metaTerm) return { kind: 'wanted' };
    // The log already covers it (R41). Stepping it sends the leader the usual response.
    this.#step(offer);
    return { kind: 'unneeded' };
  }

  open(offer: SnapshotOffer): Promise<SnapshotSink> {
    const { stateMachine, clock, logger } = this.#options;
    logger.info('receiving a snapshot', { peer: offer.from, index: offer.meta.index });
    this.progress = logSnapshotProgress(clock, logger);
    return stateMachine.receive(offer.id, offer.meta, offer.header);
  }

  failed({ from, meta }: SnapshotOffer, cause: string): void {
    this.#options.logger.warn('rejected a snapshot', { peer: from, index: meta.index, cause });
  }

  complete(offer: SnapshotOffer, sink: SnapshotSink): void {
    if (this.#isStopped) return;
    assert(this.#received === undefined, 'one snapshot is received at a time (R46)');
    this.#received = { meta: offer.meta, sink };
    this.#step(offer);
  }

  /** Queues a Ready with a snapshot, and later Readys until it is installed. */
  hold(ready: Ready): void {
    if (ready.snapshot !== undefined) {
      const { received } = { received: this.#received };
      assert(received?.meta.index === ready.snapshot.index, 'what is installed was received', {
        index: ready.snapshot.index,
      });
      this.#received = undefined;
    }
    this.#held.push(ready);
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    this.#run = this.#workOff();
  }

  /** Discards a received snapshot that the core turned out not to need. */
  dropUnwanted(): void {
    const unwanted = this.#received;
    if (unwanted === undefined) return;
    this.#received = undefined;
    mark('received snapshot not needed any more');
    this.#cleanup = unwanted.sink.abort().catch(() => undefined);
  }

  /** Starts no further step, and resolves when the running one has finished. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#run;
    await this.#cleanup;
  }

  #messageOf({ from, term, meta }: SnapshotOffer): InstallSnapshot {
    return { kind: 'installSnapshot', from, to: this.#options.memberId, term, meta };
  }

  #step(offer: SnapshotOffer): void {
    const { core, guard, onProgress, onFailure } = this.#options;
    try {
      const message = this.#messageOf(offer);
      // The log may have changed during the transfer.
      if (guard.admits(message, offer.history)) core.step(message);
      onProgress();
    } catch (error) {
      onFailure(error);
    }
  }

  async #workOff(): Promise<void> {
    const { carryOut, onFailure, onProgress } = this.#options;
    try {
      for (let ready = this.#held.shift(); ready !== undefined; ready = this.#held.shift()) {
        if (ready.snapshot !== undefined) await this.#install(ready.snapshot);
        if (this.#isStopped) return;
        carryOut(ready);
      }
    } catch (error) {
      this.#isStopped = true;
      onFailure(error);
    } finally {
      this.#isRunning = false;
    }
    onProgress();
  }

  async #install(meta: SnapshotMeta): Promise<void> {
    const { core, wal, stateMachine, apply, logger } = this.#options;
    const { index } = meta;
    const steps = [
      () => apply.hold(),
      () => stateMachine.install(meta),
      () => wal.installSnapshot(meta),
    ];
    for (const step of steps) {
      if (this.#isStopped) return;
      await step();
    }
    wal.log.setConfState(meta.confState);
    core.storageInstalled(meta);
    apply.resumeAfter(meta);
    await stateMachine.installed(meta);
    this.#installs += 1;
    if (this.#installs > 1) mark('two snapshots in a row');
    logger.info('installed a snapshot', { index });
  }
}
