/**
 * Snapshots use dedicated links (N7), so heartbeats never queue behind them. The source dials, both
 * ends exchange hellos as on any peer link, and the snapshot stream follows (N11).
 */
import { TokenBucket } from '../../base/async/token-bucket';
import type { Clock } from '../../base/ports/clock';
import { mark } from '../../base/mark';
import type { Link, LinkHandler, Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { MemberId, Term } from '../core';
import { decodeHello, encodeHello } from './codec';
import { checkHello, CLOSE_CODES, helloTo, type KnownPeer, type OwnSide } from './hello';
import { decodeSnapshotFrame } from './snapshot-codec';
import { SnapshotInbox, type Sender } from './snapshot-inbox';
import { SnapshotSource } from './snapshot-source';
import type {
  SnapshotReceiver,
  SnapshotSendResult,
  SnapshotStreamSettings,
  StateSnapshot,
} from './snapshot-types';

/** A member that snapshots are sent to or received from. */
export interface SnapshotPeer {
  readonly known: KnownPeer;
  readonly address: string;
}

export interface SnapshotStreamOptions {
  readonly own: OwnSide;
  readonly peerOf: (id: MemberId) => SnapshotPeer | undefined;
  /** Undefined if this member accepts no snapshots. */
  readonly receiver: SnapshotReceiver | undefined;
  readonly settings: SnapshotStreamSettings;
  readonly network: Network;
  readonly reconnectMaxMs: number;
  readonly helloTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

/** Limit on links without an accepted hello. */
const STRANGERS_MAX = 16;

/** All streams of one member. */
export class SnapshotStreams {
  readonly #options: SnapshotStreamOptions;
  readonly #bucket: TokenBucket | undefined;
  readonly #inbox: SnapshotInbox | undefined;
  readonly #sources = new Map<SnapshotSource, MemberId>();
  readonly #strangers = new Set<Link>();
  readonly #links = new Map<Link, Sender>();
  #isClosed = false;

  constructor(options: SnapshotStreamOptions) {
    const { receiver, settings, clock } = options;
    this.#options = options;
    const perSecond = settings.bytesPerSecond;
    if (perSecond !== undefined) {
      this.#bucket = new TokenBucket(clock, { perSecond, burst: perSecond / 10 }, 0);
    }
    if (receiver !== undefined) this.#inbox = new SnapshotInbox(receiver, settings, clock);
  }

  /** Streams a snapshot to a member, over as many links as it takes; never rejects. */
  async send(
    to: MemberId,
    term: Term,
    snapshot: StateSnapshot,
    signal: AbortSignal,
  ): Promise<SnapshotSendResult> {
    if (this.#isClosed || signal.aborted)
      return { kind: 'failed', reason: 'snapshot transfer canceled' };
    const { peerOf, random } = this.#options;
    const source = new SnapshotSource({
      ...this.#options,
      snapshot,
      term,
      peer: () => peerOf(to),
      bucket: this.#bucket,
      random: random.fork(`snapshot ${snapshot.id} ${to}`),
    });
    this.#sources.set(source, to);
    const onAbort = (): void => source.abort('snapshot no longer needed');
    signal.addEventListener('abort', onAbort, { once: true });
    const result = await source.result;
    signal.removeEventListener('abort', onAbort);
    this.#sources.delete(source);
    return result;
  }

  /** Accepts an incoming link of protocol `snapshot`. */
  accept(link: Link): LinkHandler | undefined {
    const isFull = this.#strangers.size >= STRANGERS_MAX;
    if (this.#isClosed || this.#inbox === undefined || isFull) return undefined;
    const inbox = this.#inbox;
    const { clock, helloTimeoutMs } = this.#options;
    this.#strangers.add(link);
    const cancelTimeout = clock.after(helloTimeoutMs, () => {
      if (this.#strangers.has(link)) {
        link.close(CLOSE_CODES.helloTimeout, 'handshake timed out');
      }
    });
    return {
      onFrame: (bytes) => {
        try {
          const sender = this.#links.get(link);
          if (sender === undefined) this.#onHello(link, bytes);
          else this.#onFrame(inbox, link, sender, bytes);
        } catch (error) {
          if (!(error instanceof RangeError)) throw error;
          mark('snapshot frame invalid');
          link.close(CLOSE_CODES.frameInvalid, error.message);
          // Frames that still arrive on it are ignored.
          this.#forget(link);
        }
      },
      onClose: () => {
        cancelTimeout();
        this.#forget(link);
      },
    };
  }

  /** Aborts the transfers to and from members that are no longer peers. */
  dropMembers(isGone: (id: MemberId) => boolean): void {
    for (const [source, id] of this.#sources)
      if (isGone(id)) source.abort('the member is no longer a peer');
    for (const [link, { from: id }] of this.#links) {
      if (!isGone(id)) continue;
      void this.#inbox?.dropMember(id);
      link.close(CLOSE_CODES.removed, 'the member is no longer a peer');
    }
  }

  /** Ends all streams and deletes any partial snapshot. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const source of this.#sources.keys()) source.abort('member is shutting down');
    for (const link of [...this.#strangers, ...this.#links.keys()]) {
      link.close(CLOSE_CODES.stopping, 'member is shutting down');
    }
    await this.#inbox?.close();
  }

  #forget(link: Link): void {
    this.#strangers.delete(link);
    this.#links.delete(link);
    this.#inbox?.onClose(link);
  }

  #onHello(link: Link, bytes: Uint8Array): void {
    // A second frame after a rejected hello.
    if (!this.#strangers.has(link)) return;
    const { own, peerOf } = this.#options;
    const hello = decodeHello(bytes);
    const peer = peerOf(hello.memberId as MemberId);
    const refusal = checkHello(hello, peer?.known, own, link.peerNames);
    this.#strangers.delete(link);
    if (refusal !== undefined || peer === undefined) {
      const { code, message } = refusal ?? {
        code: CLOSE_CODES.unknownMember,
        message: 'unknown member',
      };
      link.close(code, message);
      return;
    }
    this.#links.set(link, { from: peer.known.id, history: hello.history });
    link.send(encodeHello(helloTo(hello.memberId, own)));
  }

  #onFrame(inbox: SnapshotInbox, link: Link, sender: Sender, bytes: Uint8Array): void {
    const frame = decodeSnapshotFrame(bytes);
    const { clusterId } = this.#options.own.identity;
    if (frame.kind === 'header' && frame.clusterId !== clusterId) {
      throw new RangeError(`Snapshot is from a different cluster: ${frame.clusterId}`);
    }
    inbox.onFrame(link, sender, frame);
  }
}
