/**
 * The receiving half of a snapshot stream (N11): at most one at a time, across all senders (R46).
 *
 *   header -> wanted? -> sink -> chunks written, each acknowledged -> trailer -> finished -> end
 *
 * If the link breaks, the sink stays open for `resumeMs` so that the transfer can resume. A newer
 * wanted snapshot replaces it. A protocol violation throws a `RangeError` and closes the link
 * (R93), but keeps what was written. A sink that fails ends the transfer, with its reason.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import { copyBytes } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { mark } from '../../base/mark';
import type { Link } from '../../base/ports/network';
import type { MemberId } from '../core';
import { CLOSE_CODES } from './hello';
import {
  encodeSnapshotFrame,
  type SnapshotChunk,
  type SnapshotEndResult,
  type SnapshotFrame,
  type SnapshotHeader,
  type SnapshotTrailer,
} from './snapshot-codec';
import type {
  SnapshotOffer,
  SnapshotReceiver,
  SnapshotSink,
  SnapshotStreamSettings,
} from './snapshot-types';

/** What a link's hello has said. */
export type Sender = Pick<SnapshotOffer, 'from' | 'history'>;

interface Incoming {
  readonly offer: SnapshotOffer;
  readonly sink: SnapshotSink;
  /** The link that delivers its chunks; undefined while disconnected. */
  link: Link | undefined;
  /** Chunks received from the link, and how many of them the sink has written. */
  accepted: number;
  written: number;
  writtenBytes: number;
  hash: number;
  /** The sink's chain of jobs; never rejects. */
  work: Promise<void>;
  isFinishing: boolean;
  isOver: boolean;
  /** The link's received byte count at the last keepalive check. */
  received: number;
  cancelExpiry: Cancel | undefined;
  cancelSign: Cancel | undefined;
}

/** Receives snapshot streams and writes them to sinks. */
export class SnapshotInbox {
  readonly #receiver: SnapshotReceiver;
  readonly #settings: SnapshotStreamSettings;
  readonly #clock: Clock;
  #current: Incoming | undefined;
  /** The last completed snapshot, in case its source missed the end frame. */
  #completeId: string | undefined;
  /** The last transfer whose sink has failed. Its chunks are still on their way. */
  #failed:
    { readonly id: string; readonly reason: string; readonly link?: Link | undefined } | undefined;
  /** Offers are handled one at a time, so there are never two sinks. */
  #offers: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(receiver: SnapshotReceiver, settings: SnapshotStreamSettings, clock: Clock) {
    this.#receiver = receiver;
    this.#settings = settings;
    this.#clock = clock;
  }

  /** Handles a frame from `sender`; throws a `RangeError` on a protocol violation. */
  onFrame(link: Link, sender: Sender, frame: SnapshotFrame): void {
    // Closing the link over such a chunk could lose the refusal.
    if (frame.kind !== 'header' && this.#failed?.link === link) return;
    if (frame.kind === 'header') this.#onHeader(link, sender, frame);
    else if (frame.kind === 'chunk') this.#onChunk(this.#incomingOf(link), frame);
    else if (frame.kind === 'trailer') {
      // The trailer is repeated if the source reconnects while the sink is finishing.
      const isFinishing = this.#current?.link === link && this.#current.isFinishing;
      if (!isFinishing) this.#onTrailer(this.#incomingOf(link), frame);
    } else throw new RangeError(`Unexpected ${frame.kind} frame from a snapshot sender`);
  }

  /** Keeps the partial snapshot of a closed link, for a resume. */
  onClose(link: Link): void {
    const incoming = this.#current;
    if (incoming?.link !== link) return;
    incoming.link = undefined;
    if (!incoming.isFinishing) this.#expireLater(incoming);
  }

  /** Discards the partial snapshot of a member that is no longer a peer. */
  async dropMember(id: MemberId): Promise<void> {
    const incoming = this.#current;
    if (incoming?.offer.from === id && !incoming.isFinishing) await this.#abandon(incoming);
  }

  /** Deletes any partial snapshot. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#offers;
    if (this.#current !== undefined) await this.#abandon(this.#current);
  }

  #incomingOf(link: Link): Incoming {
    const incoming = this.#current;
    if (incoming?.link !== link || incoming.isFinishing) {
      throw new RangeError('Snapshot chunk without an active transfer');
    }
    return incoming;
  }

  #onHeader(link: Link, sender: Sender, header: SnapshotHeader): void {
    const { term, snapshotId: id, meta, state } = header;
    const offer: SnapshotOffer = { ...sender, term, id, meta, header: state };
    this.#offers = this.#offers
      .then(() => this.#decide(link, offer))
      .catch((error: unknown) => this.#endLink(link, 'refused', String(error)));
  }

  async #decide(link: Link, offer: SnapshotOffer): Promise<void> {
    if (this.#isClosed) return;
    if (this.#completeId === offer.id) {
      this.#endLink(link, 'complete');
      return;
    }
    if (this.#failed?.id === offer.id) {
      this.#endLink(link, 'refused', this.#failed.reason);
      return;
    }
    const current = this.#current;
    if (current !== undefined && !current.isOver) {
      if (current.offer.id === offer.id && current.offer.from === offer.from) {
        await this.#resume(current, link);
        return;
      }
      if (current.isFinishing) await current.work;
    }
    const verdict = await this.#receiver.judge(offer);
    if (verdict.kind === 'refused') this.#endLink(link, 'refused', verdict.reason);
    else if (verdict.kind === 'unneeded') this.#endLink(link, 'unneeded');
    else await this.#begin(link, offer);
  }

  async #begin(link: Link, offer: SnapshotOffer): Promise<void> {
    if (this.#current !== undefined) {
      mark('snapshot replaced by a newer one');
      await this.#abandon(this.#current);
    }
    const sink = await this.#receiver.open(offer);
    const incoming: Incoming = {
      offer,
      sink,
      link,
      accepted: 0,
      written: 0,
      writtenBytes: 0,
      hash: 0,
      work: Promise.resolve(),
      isFinishing: false,
      isOver: false,
      received: link.receivedBytes ?? 0,
      cancelExpiry: undefined,
      cancelSign: undefined,
    };
    this.#current = incoming;
    this.#signLater(incoming);
    if (this.#isClosed) await this.#abandon(incoming);
    // If the link has ended meanwhile, its `onClose` found nothing to leave half-open.
    else if (!this.#acknowledge(incoming)) this.onClose(link);
  }

  /** Resumes on a new link, after writing the chunks that came over the old one. */
  async #resume(incoming: Incoming, link: Link): Promise<void> {
    const before = incoming.link;
    incoming.link = link;
    incoming.received = link.receivedBytes ?? 0;
    this.#signLater(incoming);
    if (before !== link) before?.close(CLOSE_CODES.replaced, 'replaced by a newer connection');
    incoming.cancelExpiry?.();
    if (!incoming.isFinishing) await incoming.work;
    // If it failed or finished meanwhile, the end frame already went out on the new link.
    if (incoming.isOver) return;
    if (!this.#acknowledge(incoming)) this.onClose(link);
  }

  #onChunk(incoming: Incoming, chunk: SnapshotChunk): void {
    const { chunkBytesMax, chunksInFlight } = this.#settings;
    const { sequence, payload, estimatedBytes = 0 } = chunk;
    if (sequence !== incoming.accepted) {
      const expected = `${String(incoming.accepted)}, got ${String(sequence)}`;
      throw new RangeError(`Snapshot chunk out of order: expected ${expected}`);
    }
    if (payload.length === 0 || payload.length > chunkBytesMax) {
      throw new RangeError(`Invalid snapshot chunk size: ${String(payload.length)} bytes`);
    }
    if (incoming.accepted - incoming.written >= chunksInFlight) {
      throw new RangeError('Too many unacknowledged snapshot chunks');
    }
    const hash = crc32(payload, incoming.hash);
    if (hash !== chunk.hash) throw new RangeError('Snapshot chunk hash mismatch');
    const owned = copyBytes(payload);
    const bytes = payload.length;
    incoming.accepted += 1;
    incoming.hash = hash;
    this.#work(incoming, async () => {
      await incoming.sink.write(owned);
      incoming.written += 1;
      incoming.writtenBytes += bytes;
      if (incoming.isOver) return;
      this.#acknowledge(incoming);
      this.#receiver.progress?.(incoming.writtenBytes, estimatedBytes);
    });
  }

  #onTrailer(incoming: Incoming, { chunkCount, hash }: SnapshotTrailer): void {
    if (chunkCount !== incoming.accepted || hash !== incoming.hash) {
      throw new RangeError('Snapshot transfer ended before all chunks arrived');
    }
    incoming.isFinishing = true;
    this.#work(incoming, async () => {
      await incoming.sink.finish();
      if (incoming.isOver) return;
      this.#completeId = incoming.offer.id;
      this.#forget(incoming);
      this.#receiver.complete(incoming.offer, incoming.sink);
      if (incoming.link !== undefined) this.#endLink(incoming.link, 'complete');
    });
  }

  /** Queues a job for the sink. A failure aborts only this snapshot. */
  #work(incoming: Incoming, job: () => Promise<void>): void {
    this.#signLater(incoming);
    incoming.work = incoming.work.then(async () => {
      if (incoming.isOver) return;
      try {
        await job();
      } catch (error) {
        await this.#refuse(incoming, String(error));
      }
    });
  }

  /**
   * Tells the source why the sink has failed, now or when it reconnects. Without that it would take
   * the failure for a lost link, and send the same snapshot again and again.
   */
  async #refuse(incoming: Incoming, reason: string): Promise<void> {
    mark('snapshot sink failed');
    const { offer, link, isOver } = incoming;
    if (!isOver) {
      this.#failed = { id: offer.id, reason, link };
      this.#receiver.failed?.(offer, reason);
    }
    if (link !== undefined) this.#endLink(link, 'refused', reason);
    const deleted = this.#abandon(incoming);
    // The next snapshot may need the space.
    this.#offers = this.#offers.then(() => deleted);
    await deleted;
  }

  /**
   * Sends keepalives while the sink is busy or a chunk trickles in over a slow link, since the
   * source would treat silence as a dead link.
   */
  #signLater(incoming: Incoming): void {
    if (incoming.cancelSign !== undefined) return;
    incoming.cancelSign = this.#clock.after(this.#settings.stallMs / 4, () => {
      incoming.cancelSign = undefined;
      if (incoming.isOver) return;
      const { link } = incoming;
      const isBusy = incoming.isFinishing || incoming.accepted > incoming.written;
      const received = link?.receivedBytes ?? 0;
      if (isBusy || received > incoming.received) this.#acknowledge(incoming);
      incoming.received = received;
      if (isBusy || link !== undefined) this.#signLater(incoming);
    });
  }

  #acknowledge(incoming: Incoming): boolean {
    const nextSequence = incoming.written;
    return incoming.link?.send(encodeSnapshotFrame({ kind: 'ack', nextSequence })) ?? false;
  }

  #endLink(link: Link, result: SnapshotEndResult, reason = ''): void {
    link.send(encodeSnapshotFrame({ kind: 'end', result, reason: reason.slice(0, 400) }));
  }

  #expireLater(incoming: Incoming): void {
    incoming.cancelExpiry?.();
    incoming.cancelExpiry = this.#clock.after(this.#settings.resumeMs, () => {
      mark('half-received snapshot expired');
      void this.#abandon(incoming);
    });
  }

  #forget(incoming: Incoming): void {
    incoming.isOver = true;
    incoming.cancelExpiry?.();
    incoming.cancelSign?.();
    if (this.#current === incoming) this.#current = undefined;
  }

  /** Deletes the partial snapshot. If that fails, the next start cleans it up (R46). */
  async #abandon(incoming: Incoming): Promise<void> {
    this.#forget(incoming);
    await incoming.sink.abort().catch(() => undefined);
  }
}
