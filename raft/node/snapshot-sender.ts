/**
 * Sends snapshots to members whose next entries are gone (Raft §5). Only a few are sent at a time,
 * since each pins a view of the state and shares the network with appends; the rest are queued.
 *
 *   Ready.snapshotsDue -> queue -> stateMachine.snapshot() -> Transport.sendSnapshot
 *        -> delivered: the member's response reaches the core as a message
 *        -> a snapshot that has a fallback is to blame: at once again, with the fallback
 *        -> failed: after a pause, core.reportSnapshot, which probes the member again (R45)
 */
import { isAborted } from '../../base/async/is-aborted';
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { Index, MemberId, Term } from '../core';
import type { SnapshotSendResult, StateSnapshot, Transport } from '../transport';
import type { AnyStateMachine } from './state-machine';

export interface SnapshotSenderOptions {
  readonly stateMachine: AnyStateMachine;
  readonly transport: Transport;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Limit on concurrent transfers. */
  readonly atOnceMax: number;
  /** The pause before a failure is reported and retried, since its cause may persist. */
  readonly retryMs: number;
  /** The transfer to this member failed. */
  readonly onFailed: (id: MemberId) => void;
}

/** Sends snapshots while this member leads. */
export class SnapshotSender {
  /** The member has received the snapshot at `index`, or did not need it. */
  onDelivered: (id: MemberId, index: number) => void = () => undefined;
  readonly #options: SnapshotSenderOptions;
  #line: MemberId[] = [];
  readonly #active = new Map<MemberId, AbortController>();
  /** The index of the latest snapshot for each member. */
  readonly #indexes = new Map<MemberId, Index>();
  /** The members that get fallbacks until one is delivered. */
  readonly #fallbacks = new Set<MemberId>();
  readonly #runs = new Set<Promise<void>>();
  #term = 0 as Term;
  #isStopped = false;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /** Members with a transfer in progress. */
  get sending(): readonly MemberId[] {
    return [...this.#active.keys()];
  }

  /** The index of the snapshot being sent to a member; Infinity while it is queued. */
  indexFor(id: MemberId): number {
    return this.#indexes.get(id) ?? Infinity;
  }

  /** Queues a transfer for each member that has none queued or in progress. */
  due(ids: readonly MemberId[], term: Term): void {
    this.#term = term;
    for (const id of ids) {
      if (this.#active.has(id) || this.#line.includes(id)) continue;
      this.#indexes.delete(id);
      this.#line.push(id);
    }
    this.#startNext();
  }

  /** Cancels the transfers to all other members, as after a removal or a loss of leadership. */
  keepOnly(isWanted: (id: MemberId) => boolean): void {
    this.#line = this.#line.filter(isWanted);
    for (const id of this.#fallbacks) if (!isWanted(id)) this.#fallbacks.delete(id);
    for (const [id, controller] of this.#active) if (!isWanted(id)) controller.abort();
  }

  /** Cancels all transfers; resolves when their snapshots are closed. */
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
    if (result.kind === 'delivered') {
      this.#fallbacks.delete(id);
      this.onDelivered(id, this.indexFor(id));
    }
    if (result.kind === 'delivered' || isAborted(signal)) return;
    mark('snapshot not delivered');
    logger.warn('failed to send a snapshot', { peer: id, cause: result.reason });
    await delay(clock, retryMs, signal);
    if (!isAborted(signal)) onFailed(id);
  }

  async #attempt(id: MemberId, term: Term, signal: AbortSignal): Promise<SnapshotSendResult> {
    const { stateMachine, transport, logger } = this.#options;
    let snapshot: StateSnapshot;
    let result: SnapshotSendResult;
    // Taking it can last, and the entries after it must not be released meanwhile.
    this.#indexes.set(id, stateMachine.durableAppliedIndex());
    try {
      snapshot = await stateMachine.snapshot(id, this.#fallbacks.has(id));
    } catch (error) {
      this.#indexes.delete(id);
      return { kind: 'failed', reason: `failed to create a snapshot: ${String(error)}` };
    }
    try {
      const { index } = snapshot.meta;
      this.#indexes.set(id, index);
      logger.info('sending a snapshot', { peer: id, index });
      if (snapshot.meta.confState.votersOutgoing.length > 0) mark('snapshot during joint');
      result = await transport.sendSnapshot(id, term, snapshot, signal);
    } finally {
      snapshot.close();
    }
    if (result.kind === 'delivered' || result.blamesSnapshot !== true) return result;
    if (snapshot.hasFallback !== true || isAborted(signal)) return result;
    mark('snapshot fell back');
    logger.info('sending the snapshot in its slower form', { peer: id, cause: result.reason });
    this.#fallbacks.add(id);
    return this.#attempt(id, term, signal);
  }
}
