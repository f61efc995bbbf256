/**
 * Snapshots for members that the log cannot help any more (Raft §5). Few are sent at a time, since
 * each holds a view of the state and shares the network with the appends; the others wait in line.
 *
 *   Ready.snapshotsDue -> line -> stateMachine.snapshot() -> Transport.sendSnapshot
 *        -> delivered: the member's answer reaches the core as a message
 *        -> failed: after a pause, core.reportSnapshot, which searches the member again (R45)
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { Index, MemberId, Term } from '../core';
import type { SnapshotSendResult, StateSnapshot, Transport } from '../transport';
import type { StateMachine } from './state-machine';

/** What a sender is made of. */
export interface SnapshotSenderOptions {
  readonly stateMachine: StateMachine;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly logger: Logger;
  /** So many are sent at once. */
  readonly atOnceMax: number;
  /** A failed one is not tried again at once: it may fail for a reason that lasts. */
  readonly retryMs: number;
  /** Nothing was delivered to this member. */
  readonly onFailed: (id: MemberId) => void;
}

/** Sends snapshots while this member leads. */
export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  #line: MemberId[] = [];
  readonly #active = new Map<MemberId, AbortController>();
  /** What the newest snapshot for each member stands for. */
  readonly #indexes = new Map<MemberId, Index>();
  readonly #runs = new Set<Promise<void>>();
  #term = 0 as Term;
  #isStopped = false;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /** Members being helped now. */
  get sending(): readonly MemberId[] {
    return [...this.#active.keys()];
  }

  /** The index of the snapshot that a member is being given; Infinity while none is taken. */
  indexFor(id: MemberId): number {
    return this.#indexes.get(id) ?? Infinity;
  }

  /** These members need one; who is in line or being helped already stays so. */
  due(ids: readonly MemberId[], term: Term): void {
    this.#term = term;
    for (const id of ids) {
      if (this.#active.has(id) || this.#line.includes(id)) continue;
      this.#indexes.delete(id);
      this.#line.push(id);
    }
    this.#startNext();
  }

  /** Only of these members, and only in this term: a leader that lost its office sends nothing. */
  keepOnly(isWanted: (id: MemberId) => boolean): void {
    this.#line = this.#line.filter(isWanted);
    for (const [id, controller] of this.#active) if (!isWanted(id)) controller.abort();
  }

  /** Ends everything; resolves when nothing is held any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.keepOnly(() => false);
    await Promise.all(this.#runs);
  }

  #startNext(): void {
    while (!this.#isStopped && this.#active.size < this.#options.atOnceMax) {
      const id = this.#line.shift();
      if (id === undefined) return;
      const controller = new AbortController();
      this.#active.set(id, controller);
      const run = this.#send(id, this.#term, controller.signal).finally(() => {
        this.#runs.delete(run);
        this.#active.delete(id);
        this.#startNext();
      });
      this.#runs.add(run);
    }
  }

  async #send(id: MemberId, term: Term, signal: AbortSignal): Promise<void> {
    const { clock, logger, retryMs, onFailed } = this.#options;
    const result = await this.#attempt(id, term, signal);
    if (result.kind === 'delivered' || isAborted(signal)) return;
    mark('snapshot not delivered');
    logger.warn('failed to send a snapshot', { peer: id, reason: result.reason });
    await delay(clock, retryMs, signal);
    if (!isAborted(signal)) onFailed(id);
  }

  async #attempt(id: MemberId, term: Term, signal: AbortSignal): Promise<SnapshotSendResult> {
    const { stateMachine, transport, logger } = this.#options;
    let snapshot: StateSnapshot;
    try {
      snapshot = await stateMachine.snapshot();
    } catch (error) {
      return { kind: 'failed', reason: `failed to create a snapshot: ${String(error)}` };
    }
    try {
      const { index } = snapshot.meta;
      this.#indexes.set(id, index);
      logger.info('sending a snapshot', { peer: id, index });
      if (snapshot.meta.confState.votersOutgoing.length > 0) mark('snapshot during joint');
      return await transport.sendSnapshot(id, term, snapshot, signal);
    } finally {
      snapshot.close();
    }
  }
}

function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}
