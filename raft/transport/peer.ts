/**
 * One peer: two links (N3). This member receives on the link that it dialled and sends on the one
 * that the peer dialled, since frames from server to client are not masked.
 *
 *   dialled:   waiting -> dialling -> hello sent -> hello received: receiving -> waiting (jitter)
 *   accepted:  (peer-transport.ts checks the hello) -> attached: sending -> detached
 *
 * A frame is delivered only while its link is the current one (N9). A stale link keeps delivering
 * until the peer has switched to its replacement and closes it, so new certificates lose no frame.
 *
 * A link that breaks is dialled again at once, to distinguish a crash from a connection reset
 * (R14). Only a hello proves that the peer is alive: a proxy accepts connections for a dead process
 * too.
 */
import { backoff } from '../../base/backoff';
import type { Cancel } from '../../base/ports/clock';
import { mark } from '../../base/mark';
import {
  describeClose,
  type CloseReason,
  type Link,
  type LinkHandler,
} from '../../base/ports/network';
import type { MemberId, Message } from '../core';
import { RAFT_LIMITS } from '../limits';
import { decodeBatch, decodeHello, encodeApplication, encodeHello } from './codec';
import { messageBytes, type DecodedBatch } from './codec';
import { reportDial } from './dial-outcome';
import { FrameProgress } from './frame-progress';
import { checkHello, CLOSE_CODES, helloTo, UNDIALLED } from './hello';
import type { KnownPeer, Refusal } from './hello';
import { isBulk, OutboundQueue } from './outbound-queue';
import { PeerAddresses } from './peer-addresses';
import type { PeerContext } from './peer-context';
import type { PeerOptions, FrameInTransit, PeerStatus } from './transport';
import { TurnEncoder } from './turn-encoder';

const RECONNECT_MIN_MS = 50;
const LOG_EVERY_MS = 60_000;
/** Close codes which mean that the peer's process has ended or is ending. */
const PEER_GONE: readonly number[] = [CLOSE_CODES.stopping, CLOSE_CODES.replaced];
/** Above this much unsent on the link, messages wait in the queue, where they can be dropped. */
const LINK_BUFFER_BYTES_MAX = 1024 * 1024;
/** Only a single message makes a larger frame. */
const FRAME_BYTES_SOFT = 4 * 1024 * 1024;

/** The links and send queue for one other member. */
export class Peer {
  readonly known: KnownPeer;
  readonly addresses: PeerAddresses;
  #dialledAt = '';
  readonly #context: PeerContext;
  readonly #queue = new OutboundQueue({
    bytesMax: RAFT_LIMITS.peerQueueBytesMax,
    messagesMax: RAFT_LIMITS.peerQueueMessagesMax,
  });
  readonly #incoming = new FrameProgress();
  readonly #receipts = new FrameProgress();
  #outbound: Link | undefined;
  #inbound: Link | undefined;
  /** The stale link that `#inbound` replaces. */
  #retiring: Link | undefined;
  #isReceiving = false;
  /** The peer's incarnation on the link that this end dialled. */
  #inboundIncarnation = 0;
  /** Whether the link broke, and the next dial decides if the peer has crashed. */
  #isSuspected = false;
  #dialledMs = 0;
  #attempts = 0;
  #redial: Cancel | undefined;
  #reason: string | undefined = 'not connected yet';
  #dropped = 0;
  #isReportDue = false;
  #isClosed = false;
  readonly #loggedMs = new Map<boolean, number>();

  constructor(context: PeerContext) {
    this.#context = context;
    this.addresses = new PeerAddresses(context.address, context.configuredAddress);
    const { id, name, logId, incarnation = 0, receiver } = context;
    const onFirstContact = (seen: string, starts: number): void =>
      receiver.onFirstContact?.(id, seen, starts);
    this.known = { id, name, logId, incarnation, onFirstContact };
  }

  /** Where it responds, or else where it is dialled next. */
  get address(): string {
    return this.#isReceiving ? this.#dialledAt : this.addresses.next;
  }

  /** Applies from the next dial. Open links stay: the peer serves there until it restarts (N12). */
  move(address: string): void {
    this.addresses.move(address);
  }

  status(): PeerStatus {
    return {
      id: this.#context.id,
      address: this.addresses.listed,
      isConnected: this.#outbound !== undefined,
      reason: this.#outbound === undefined ? this.#reason : undefined,
      queuedBytes: this.#queue.bytes + (this.#outbound?.bufferedBytes ?? 0),
      droppedMessages: this.#dropped,
    };
  }

  /** A peer counts only while its responses have a way here. */
  pollTransit(): FrameInTransit | undefined {
    const isIncoming = this.#incoming.hasAdvanced(this.#inbound);
    const isOutgoing = this.#receipts.hasAdvanced(this.#outbound);
    if (!this.#isReceiving || !(isIncoming || isOutgoing)) return undefined;
    return { id: this.#context.id, isIncoming };
  }

  /** Dials now, and again whenever the link ends. */
  dial(): void {
    this.#redial?.();
    this.#redial = undefined;
    if (this.#isClosed || this.#inbound !== undefined) return;
    const { network, own, id, clock, helloTimeoutMs } = this.#context;
    const handler: LinkHandler = {
      onOpen: () => link.send(encodeHello(helloTo(id, own))),
      onFrame: (frame) => this.#onInboundFrame(link, frame),
      onStale: () => this.#replaceInbound(link),
      onClose: (reason) => {
        cancelTimeout();
        if (this.#retiring === link) this.#retiring = undefined;
        this.#onInboundClose(link, reason);
      },
    };
    this.#dialledAt = this.address;
    const link = network.dial(this.#dialledAt, 'raft', handler);
    this.#inbound = link;
    this.#dialledMs = clock.monotonicMs();
    this.#isReceiving = false;
    const cancelTimeout = clock.after(helloTimeoutMs, () => {
      if (this.#inbound === link && !this.#isReceiving) {
        link.close(CLOSE_CODES.helloTimeout, 'handshake timed out');
      }
    });
  }

  /** Adopts a link that the peer dialled, after its hello was accepted, for sending. */
  attach(link: Link, address: string): void {
    if (this.#context.own.currentAddress && address !== '') this.addresses.announced = address;
    const before = this.#outbound;
    this.#outbound = link;
    this.#reason = undefined;
    if (before !== undefined) before.close(CLOSE_CODES.replaced, 'replaced by a newer connection');
    // The peer is up, so skip the backoff.
    this.#attempts = 0;
    if (this.#inbound === undefined) this.dial();
    else if (this.#isReceiving && this.#inboundIncarnation < this.known.incarnation) {
      // The peer restarted, so the old link is dead even if the OS has not noticed.
      mark('link of an earlier life replaced');
      this.#inbound.close(CLOSE_CODES.replaced, 'the peer restarted');
    }
  }

  /** The link that the peer dialled has ended. */
  detach(link: Link, reason: CloseReason): void {
    if (link.isClosedHere !== true)
      this.#context.own.histories?.onClosedByPeer(this.known.id, reason);
    if (this.#outbound !== link) return;
    this.#outbound = undefined;
    this.#reason = describeClose(reason);
    this.#dropped += this.#queue.clear();
    this.#reportUnreachable();
  }

  /** Sends queued messages until the link's buffer is full. */
  drain(link: Link): void {
    if (this.#outbound === link) this.#flush(link);
  }

  /** Sends messages, or queues them, or drops them and reports it (R34). */
  send(messages: readonly Message[], encoder: TurnEncoder): void {
    const link = this.#outbound;
    if (link === undefined) {
      this.#dropped += messages.length;
      if (messages.some(isBulk)) this.#reportUnreachable();
      return;
    }
    if (this.#queue.length === 0 && link.bufferedBytes < LINK_BUFFER_BYTES_MAX) {
      this.#sendFrames(link, messages, encoder);
      return;
    }
    mark('peer queue used');
    let dropped = 0;
    for (const message of messages) dropped += this.#queue.push(message);
    this.#dropped += dropped;
    if (dropped > 0) this.#reportUnreachable();
    this.#flush(link);
  }

  /**
   * Sends application data (N10), or drops it while Raft messages are queued. It has the lowest
   * priority, and callers must retry. Urgent data passes the queue, unless the link is stuck.
   */
  sendApplication(data: Uint8Array, isUrgent: boolean): void {
    const link = this.#outbound;
    if (link === undefined || (this.#queue.length > 0 && !isUrgent)) return;
    const room = LINK_BUFFER_BYTES_MAX + (isUrgent ? RAFT_LIMITS.frameBytesMax : 0);
    if (link.bufferedBytes >= room) return;
    const { own, id } = this.#context;
    link.send(encodeApplication(own.identity.memberId as MemberId, id, data));
  }

  /** Ends both links; what arrives over them from now on is not delivered (N9). */
  close(code: number = CLOSE_CODES.stopping, message = 'member is shutting down'): void {
    this.#isClosed = true;
    this.#redial?.();
    this.#queue.clear();
    this.#inbound?.close(code, message);
    this.#retiring?.close(code, message);
    this.#outbound?.close(code, message);
    this.#inbound = undefined;
    this.#outbound = undefined;
  }

  /** Ends both links, and goes on dialling. */
  disconnect({ code, message }: Refusal): void {
    for (const link of [this.#inbound, this.#retiring, this.#outbound]) link?.close(code, message);
  }

  /** Logs why the connection to this peer failed, at most once a minute (N2). */
  logRefusal(message: string): void {
    const { clock, logger, id } = this.#context;
    const now = clock.monotonicMs();
    // This refusal begins a handshake, and must not hide the one that ends it.
    const isUndialled = message.startsWith(UNDIALLED);
    if (now - (this.#loggedMs.get(isUndialled) ?? -Infinity) < LOG_EVERY_MS) return;
    this.#loggedMs.set(isUndialled, now);
    logger.warn('peer connection failed', { peer: id, address: this.address, reason: message });
  }

  #flush(link: Link): void {
    while (this.#queue.length > 0 && link.bufferedBytes < LINK_BUFFER_BYTES_MAX) {
      const messages = this.#queue.take(FRAME_BYTES_SOFT, RAFT_LIMITS.messagesPerFrameMax);
      this.#sendFrames(link, messages, new TurnEncoder());
    }
  }

  #sendFrames(link: Link, messages: readonly Message[], encoder: TurnEncoder): void {
    if (messages.length === 1) {
      this.#sendFrame(link, messages, encoder);
      return;
    }
    let frame: Message[] = [];
    let bytes = 0;
    for (const message of messages) {
      const size = messageBytes(message);
      const isFull =
        bytes + size > FRAME_BYTES_SOFT || frame.length >= RAFT_LIMITS.messagesPerFrameMax;
      if (isFull && frame.length > 0) {
        this.#sendFrame(link, frame, encoder);
        frame = [];
        bytes = 0;
      }
      frame.push(message);
      bytes += size;
    }
    if (frame.length > 0) this.#sendFrame(link, frame, encoder);
  }

  #sendFrame(link: Link, messages: readonly Message[], encoder: TurnEncoder): void {
    const { runs, histories } = this.#context.own;
    const frame = encoder.encode(messages, runs?.syncedIndex(messages), histories?.newsFor(link));
    if (link.send(frame)) return;
    this.#dropped += messages.length;
    this.#reportUnreachable();
  }

  /** Deferred to a microtask, so that `send` never re-enters the core. */
  #reportUnreachable(): void {
    if (this.#isReportDue || this.#isClosed) return;
    this.#isReportDue = true;
    const { receiver, id, onUnreachable } = this.#context;
    void Promise.resolve().then(() => {
      this.#isReportDue = false;
      if (this.#isClosed) return;
      receiver.reportUnreachable(id);
      onUnreachable?.(id);
    });
  }

  #replaceInbound(link: Link): void {
    if (this.#inbound !== link) return;
    const unused = this.#isReceiving ? this.#retiring : link;
    if (this.#isReceiving) {
      this.#retiring = link;
      // If the replacement fails, the peer may have crashed.
      this.#isSuspected = true;
    }
    this.#inbound = undefined;
    unused?.close(CLOSE_CODES.replaced, 'the certificates were replaced');
    this.dial();
  }

  #onInboundFrame(link: Link, frame: Uint8Array): void {
    if ((this.#inbound !== link && this.#retiring !== link) || this.#isClosed) return;
    const { receiver, own, id, onApplication } = this.#context;
    this.#incoming.onFrame();
    let batch: DecodedBatch;
    try {
      if (!this.#isReceiving && this.#inbound === link) {
        this.#onHello(link, frame);
        return;
      }
      batch = decodeBatch(frame);
      if (batch.from !== id || batch.to !== own.identity.memberId) {
        throw new RangeError(`Misrouted frame from ${batch.from} to ${batch.to}`);
      }
      own.runs?.onReceived(id, batch.messages, batch.syncedIndex);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      mark('frame invalid');
      this.logRefusal(error.message);
      link.close(CLOSE_CODES.frameInvalid, error.message);
      return;
    }
    const { messages, application, history } = batch;
    if (history !== undefined) receiver.histories?.onHistory(id, history);
    if (application !== undefined) onApplication?.(id, application);
    else receiver.receive(messages);
  }

  #onHello(link: Link, frame: Uint8Array): void {
    const { own } = this.#context;
    const refusal = checkHello(decodeHello(frame), this.known, own, link.peerNames, true);
    if (refusal !== undefined) {
      this.logRefusal(refusal.message);
      link.close(refusal.code, refusal.message);
      return;
    }
    if (this.#isSuspected) {
      if (this.#inboundIncarnation < this.known.incarnation) this.#reportDisconnected();
      else mark('broken link to a live peer restored');
    }
    this.addresses.onWorked(this.#dialledAt);
    this.#isSuspected = false;
    this.#isReceiving = true;
    this.#inboundIncarnation = this.known.incarnation;
    this.#attempts = 0;
  }

  #onInboundClose(link: Link, reason: CloseReason): void {
    if (this.#inbound !== link) return;
    const wasReceiving = this.#isReceiving;
    this.#inbound = undefined;
    this.#isReceiving = false;
    if (this.#outbound === undefined) this.#reason = describeClose(reason);
    if (this.#isClosed) return;
    const dial = { ...reason, dialledAt: this.#dialledAt, address: this.address, wasReceiving };
    const { own, id: peerId } = this.#context;
    const isClosedHere = link.isClosedHere === true;
    if (reportDial(own, { ...dial, peerId, isClosedHere })) this.logRefusal(reason.message);
    if (reason.code === CLOSE_CODES.removedMember) this.#context.onDismissed?.(reason.message);
    if (!wasReceiving) this.addresses.onFailed();
    // A peer that updates its table of members is alive.
    if (reason.code === CLOSE_CODES.removed) this.#isSuspected = false;
    else if (wasReceiving && !PEER_GONE.includes(reason.code)) {
      this.#probe();
      return;
    } else if (wasReceiving || this.#isSuspected) this.#reportDisconnected();
    const { clock, random, reconnectMaxMs: max } = this.#context;
    const limit = backoff({ first: RECONNECT_MIN_MS, max }, Math.min(this.#attempts++, 10));
    this.#redial = clock.after(random.unit() * limit, () => this.dial());
  }

  /** Dials without backoff, but not in a tight loop if every new link breaks too. */
  #probe(): void {
    const { clock } = this.#context;
    this.#isSuspected = true;
    const waitMs = this.#dialledMs + RECONNECT_MIN_MS - clock.monotonicMs();
    this.#redial = clock.after(Math.max(0, waitMs), () => this.dial());
  }

  #reportDisconnected(): void {
    const { receiver, id } = this.#context;
    this.#isSuspected = false;
    receiver.reportDisconnected?.(id);
  }
}

/** Whether a peer can keep its links. Adopts the table's log id and incarnation (R66). */
export function isSame(peer: Peer, member: PeerOptions): boolean {
  const { known } = peer;
  if (peer.addresses.listed !== member.address || known.name !== member.name) return false;
  known.incarnation = Math.max(known.incarnation, member.incarnation ?? 0);
  if (member.logId === undefined || member.logId === known.logId) return true;
  const isNews = known.logId === undefined;
  if (isNews) known.logId = member.logId;
  return isNews;
}
