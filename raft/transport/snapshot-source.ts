/**
 * The sending half of a snapshot's stream (N11).
 *
 *   dial -> hello -> hello -> header -> ack (where to begin) -> chunks, acks -> trailer -> end
 *      ^________________________ the link broke: after a pause ______________________|
 *
 * At most `chunksInFlight` chunks are unacknowledged. They are kept here so that a new link can
 * resume at the receiver's position, since the snapshot is read only once, front to back.
 */
import { assert } from '../../base/assert';
import type { TokenBucket } from '../../base/async/token-bucket';
import { backoff } from '../../base/backoff';
import type { Cancel, Clock } from '../../base/ports/clock';
import { crc32 } from '../../base/encoding/crc32';
import { mark } from '../../base/mark';
import type { CloseReason, Link, LinkHandler, Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { Term } from '../core';
import { decodeHello, encodeHello } from './codec';
import { checkHello, CLOSE_CODES, helloTo, type KnownPeer, type OwnSide } from './hello';
import { decodeSnapshotFrame, encodeSnapshotFrame, type SnapshotEnd } from './snapshot-codec';
import type { SnapshotSendResult, SnapshotStreamSettings, StateSnapshot } from './snapshot-types';

/** The snapshot, recipient and dependencies of a {@link SnapshotSource}. */
export interface SnapshotSourceOptions {
  readonly snapshot: StateSnapshot;
  readonly term: Term;
  /** The recipient's current identity and address; undefined once it is no longer a peer. */
  readonly peer: () => { readonly known: KnownPeer; readonly address: string } | undefined;
  readonly own: OwnSide;
  readonly settings: SnapshotStreamSettings;
  readonly bucket: TokenBucket | undefined;
  readonly network: Network;
  readonly reconnectMaxMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

interface KeptChunk {
  readonly hash: number;
  readonly payload: Uint8Array;
}

const RECONNECT_MIN_MS = 50;
/** A receiver whose disk hangs still sends keepalives. It gets this multiple of `resumeMs`. */
const STUCK_FACTOR = 5;

/** Streams one snapshot to one member. */
export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  readonly #result = Promise.withResolvers<SnapshotSendResult>();
  /** Resolves when the stream ends. */
  readonly result: Promise<SnapshotSendResult>;
  #isOver = false;
  #link: Link | undefined;
  #phase: 'down' | 'greeting' | 'asking' | 'streaming' = 'down';
  /** Unacknowledged chunks, starting at sequence `#acknowledged`. */
  readonly #kept: KeptChunk[] = [];
  #acknowledged = 0;
  /** The next chunk to be sent on this link. */
  #unsent = 0;
  #hash = 0;
  #isReading = false;
  #isReadToEnd = false;
  #isTrailerSent = false;
  #attempts = 0;
  /** The last acknowledgement, and the last one of a further chunk. */
  #progressMs: number;
  #advancedMs: number;
  #heardMs: number;
  #cancelRedial: Cancel | undefined;
  #cancelWatch: Cancel | undefined;
  #cancelThrottle: Cancel | undefined;

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
    this.#progressMs = options.clock.monotonicMs();
    this.#advancedMs = this.#progressMs;
    this.#heardMs = this.#progressMs;
    this.result = this.#result.promise;
    this.#dial();
    this.#watch();
  }

  /** Ends the stream as failed. */
  abort(reason: string, blamesSnapshot = this.#isReadToEnd): void {
    this.#end({ kind: 'failed', reason, ...(blamesSnapshot && { blamesSnapshot }) });
  }

  get #read(): number {
    return this.#acknowledged + this.#kept.length;
  }

  #end(result: SnapshotSendResult): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelRedial?.();
    this.#cancelWatch?.();
    this.#cancelThrottle?.();
    this.#link?.close(CLOSE_CODES.snapshotOver, 'the snapshot transfer has ended');
    this.#result.resolve(result);
  }

  #dial(): void {
    const { peer, network, own, clock } = this.#options;
    const target = peer();
    if (target === undefined) {
      this.abort('the member is no longer a peer');
      return;
    }
    const handler: LinkHandler = {
      onOpen: () => link.send(encodeHello(helloTo(target.known.id, own))),
      onFrame: (frame) => {
        if (this.#link === link && !this.#isOver) this.#onFrame(link, frame, target.known);
      },
      onClose: (reason) => this.#onClose(link, reason),
      onDrain: () => this.#pump(),
    };
    const link = network.dial(target.address, 'snapshot', handler);
    this.#link = link;
    this.#phase = 'greeting';
    this.#heardMs = clock.monotonicMs();
  }

  #onFrame(link: Link, bytes: Uint8Array, known: KnownPeer): void {
    try {
      if (this.#phase === 'greeting') this.#onHello(link, bytes, known);
      else this.#onAnswer(bytes);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      mark('snapshot frame invalid');
      link.close(CLOSE_CODES.frameInvalid, error.message);
    }
  }

  #onHello(link: Link, bytes: Uint8Array, known: KnownPeer): void {
    const { own, snapshot, term } = this.#options;
    const refusal = checkHello(decodeHello(bytes), known, own, link.peerNames);
    if (refusal !== undefined) {
      link.close(refusal.code, refusal.message);
      this.abort(refusal.message);
      return;
    }
    this.#heard();
    this.#phase = 'asking';
    const { id, meta, header } = snapshot;
    const { clusterId } = own.identity;
    const state = header;
    link.send(
      encodeSnapshotFrame({ kind: 'header', snapshotId: id, clusterId, term, meta, state }),
    );
  }

  #onAnswer(bytes: Uint8Array): void {
    const frame = decodeSnapshotFrame(bytes);
    this.#heard();
    if (frame.kind === 'end') {
      this.#onEnd(frame);
      return;
    }
    if (frame.kind !== 'ack')
      throw new RangeError(`Unexpected ${frame.kind} frame from a snapshot receiver`);
    const next = frame.nextSequence;
    if (this.#phase === 'asking') this.#begin(next);
    else {
      if (next > this.#unsent)
        throw new RangeError('Acknowledgement of a snapshot chunk that was not sent');
      // Any ack counts as progress: the receiver is alive and working.
      this.#progressMs = this.#options.clock.monotonicMs();
    }
    this.#release(next);
    this.#pump();
  }

  /** Starts from the receiver's position: 0, or where an earlier link broke. */
  #begin(next: number): void {
    if (next > this.#read)
      throw new RangeError('Acknowledgement of a snapshot chunk that was not sent');
    if (next < this.#acknowledged) {
      this.abort('the receiver lost its partial snapshot');
      return;
    }
    if (next > 0) mark('chunk stream resumed');
    this.#phase = 'streaming';
    this.#unsent = next;
    this.#isTrailerSent = false;
  }

  #release(next: number): void {
    if (next <= this.#acknowledged) return;
    this.#kept.splice(0, next - this.#acknowledged);
    this.#acknowledged = next;
    this.#attempts = 0;
    this.#progressMs = this.#options.clock.monotonicMs();
    this.#advancedMs = this.#progressMs;
  }

  #onEnd({ result, reason }: SnapshotEnd): void {
    if (result === 'refused') this.abort(`rejected by the receiver: ${reason}`, true);
    else this.#end({ kind: 'delivered' });
  }

  /** Sends what may be sent, and reads ahead. */
  #pump(): void {
    const { settings, bucket, clock, snapshot } = this.#options;
    const link = this.#link;
    if (this.#isOver || link === undefined || this.#phase !== 'streaming') return;
    for (;;) {
      const chunk = this.#kept[this.#unsent - this.#acknowledged];
      if (chunk === undefined) break;
      // Wait until the link has flushed its buffer; `onDrain` calls this again.
      if (link.bufferedBytes >= settings.chunkBytesMax) return;
      const waitMs = bucket?.waitMs() ?? 0;
      if (waitMs > 0) {
        this.#cancelThrottle?.();
        this.#cancelThrottle = clock.after(waitMs, () => this.#pump());
        return;
      }
      bucket?.spend(chunk.payload.length);
      const sequence = this.#unsent;
      // No response was outstanding until now, so the stall timer starts here.
      if (sequence === this.#acknowledged) this.#heard();
      this.#unsent += 1;
      const estimate = Math.ceil(snapshot.estimateBytes?.() ?? 0);
      const estimatedBytes = Number.isSafeInteger(estimate) ? Math.max(0, estimate) : 0;
      if (!link.send(encodeSnapshotFrame({ kind: 'chunk', sequence, ...chunk, estimatedBytes })))
        return;
    }
    if (!this.#isReadToEnd) {
      if (!this.#isReading && this.#kept.length < settings.chunksInFlight) void this.#readOne();
    } else if (!this.#isTrailerSent) {
      this.#isTrailerSent = true;
      const chunkCount = this.#read;
      link.send(encodeSnapshotFrame({ kind: 'trailer', chunkCount, hash: this.#hash }));
    }
  }

  async #readOne(): Promise<void> {
    const { snapshot, settings } = this.#options;
    this.#isReading = true;
    try {
      const payload = await snapshot.next(settings.chunkBytesMax);
      if (payload === undefined) this.#isReadToEnd = true;
      else {
        assert(
          payload.length > 0 && payload.length <= settings.chunkBytesMax,
          'a piece of a snapshot is within limits',
          { bytes: payload.length },
        );
        this.#hash = crc32(payload, this.#hash);
        this.#kept.push({ hash: this.#hash, payload });
      }
      this.#isReading = false;
      this.#pump();
    } catch (error) {
      this.abort(`failed to read the snapshot: ${String(error)}`, true);
    }
  }

  #heard(): void {
    this.#heardMs = this.#options.clock.monotonicMs();
  }

  #onClose(link: Link, reason: CloseReason): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    this.#phase = 'down';
    if (this.#isOver) return;
    mark('snapshot link broken');
    if (reason.code > CLOSE_CODES.frameInvalid && reason.code <= CLOSE_CODES.storeSchema) {
      this.abort(reason.message);
      return;
    }
    const { clock, random, reconnectMaxMs: max } = this.#options;
    const limit = backoff({ first: RECONNECT_MIN_MS, max }, Math.min(this.#attempts++, 10));
    this.#cancelRedial = clock.after(random.unit() * limit, () => this.#dial());
  }

  /** Periodically checks for a stalled link or a transfer that has timed out. */
  #watch(): void {
    const { clock, settings } = this.#options;
    const { resumeMs, stallMs } = settings;
    this.#cancelWatch = clock.after(stallMs / 4, () => {
      const now = clock.monotonicMs();
      if (now - this.#progressMs >= resumeMs) {
        mark('snapshot stream given up');
        this.abort('snapshot transfer timed out');
        return;
      }
      if (now - this.#advancedMs >= STUCK_FACTOR * resumeMs) {
        this.abort('the receiver responds, but makes no progress');
        return;
      }
      const isAsked = this.#phase !== 'streaming' || this.#isTrailerSent;
      const isAnswerDue = isAsked || this.#unsent > this.#acknowledged;
      if (isAnswerDue && now - this.#heardMs >= stallMs) {
        this.#link?.close(CLOSE_CODES.snapshotStalled, 'the receiver is not responding');
      }
      this.#watch();
    });
  }
}
