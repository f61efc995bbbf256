/**
 * Implements `Transport` over `Network`: keeps the peer table, accepts incoming links, and routes
 * each turn's messages.
 */
import { assert } from '../../base/assert';
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type {
  Acceptor,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { MemberId, Message, Term } from '../core';
import type { WalIdentity } from '../wal';
import { decodeHello, encodeHello, type Hello } from './codec';
import { checkHello, CLOSE_CODES, helloTo } from './hello';
import type { ClientUrlExchange, OwnSide, Refusal } from './hello';
import { HistoryExchange } from './history-exchange';
import { isSame, Peer } from './peer';
import { SnapshotStreams } from './snapshot-stream';
import {
  DEFAULT_SNAPSHOT_STREAM,
  type SnapshotSendResult,
  type SnapshotStreamSettings,
  type StateSnapshot,
} from './snapshot-types';
import type { FrameInTransit, PeerOptions, PeerStatus } from './transport';
import { TurnEncoder } from './turn-encoder';
import type { Transport, TransportReceiver } from './transport';

/** The identity, peers, timeouts and callbacks of a {@link PeerTransport}. */
export interface PeerTransportOptions
  extends
    ClientUrlExchange,
    Pick<OwnSide, 'keys' | 'formerClusters' | 'foundings' | 'admission' | 'currentAddress'>,
    Pick<OwnSide, 'runs'> {
  readonly network: Network;
  /** `host:port` to listen at; undefined if the owner listens and calls `accept`. */
  readonly listenAddress: string | undefined;
  readonly identity: WalIdentity;
  /** The members to connect to. This member is ignored if listed. */
  readonly peers: readonly PeerOptions[];
  /** Whether peers prove their names by certificates (N1). */
  readonly isMutuallyAuthenticated: boolean;
  /** Version of the store's records. Peers with a different one are rejected. */
  readonly storeSchema: number;
  /** The longest wait before dialling again; at most the minimum election timeout (N8). */
  readonly reconnectMaxMs: number;
  /** Default {@link DEFAULT_SNAPSHOT_STREAM}, value by value. */
  readonly snapshotStream?: Partial<SnapshotStreamSettings>;
  /** Default 15,000. */
  readonly helloTimeoutMs?: number;
  /** The address advertised to peers that do not know it yet. Default: `listenAddress`. */
  readonly address?: string;
  /** Whether a member was removed; it is notified when it connects (R56). Default: false. */
  readonly isRemovedMember?: (id: MemberId) => boolean;
  /** Whether a certificate with these DNS names is a removed member's (N6). Default: false. */
  readonly isRemovedCertificate?: (names: readonly string[]) => boolean;
  /** Called when a peer reports that this member was removed. */
  readonly onDismissed?: (message: string) => void;
  /** Receives application data from peers (N10). The bytes are a view on the frame. */
  readonly onApplication?: (from: MemberId, data: Uint8Array) => void;
  /** Messages to a peer were dropped, or its link closed with some in transit. */
  readonly onUnreachable?: (id: MemberId) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Generous, because a peer has no other address to try and a handshake between busy processes takes
 * seconds. Aborting and retrying would add load and might never succeed.
 */
const HELLO_TIMEOUT_MS = 15_000;
/** Limit on links without an accepted hello; further ones are rejected. */
const STRANGERS_MAX = 64;
/** Limit on peers of the same cluster that are not in the member table yet. */
const NEWCOMERS_MAX = 8;

/** The production transport. */
export class PeerTransport implements Transport {
  readonly reportsDisconnects = true;
  readonly #options: PeerTransportOptions;
  readonly #own: OwnSide;
  readonly #histories = new HistoryExchange();
  readonly #peers = new Map<MemberId, Peer>();
  readonly #strangers = new Set<Link>();
  /** Peers that are missing from the member table, which may be out of date here. */
  readonly #newcomers = new Set<MemberId>();
  #members: readonly PeerOptions[];
  #receiver: TransportReceiver | undefined;
  #listener: Listener | undefined;
  #streams: SnapshotStreams | undefined;
  #isDialling = false;
  #isClosed = false;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
    this.#members = options.peers;
    const address = options.address ?? options.listenAddress ?? '';
    this.#own = { ...options, address, histories: this.#histories };
  }

  /** The address really bound, after `start`. */
  get address(): string | undefined {
    return this.#listener?.address;
  }

  async start(receiver: TransportReceiver): Promise<void> {
    const { network, listenAddress } = this.#options;
    assert(this.#receiver === undefined, 'a transport starts once');
    this.#receiver = receiver;
    this.#histories.judge = receiver.histories;
    this.#streams = this.#newStreams(receiver);
    this.#updatePeers(receiver);
    if (listenAddress !== undefined) {
      const accept: Acceptor = (link, protocol) => this.accept(link, protocol);
      const listener = await network.listen(listenAddress, accept);
      if (this.#isClosed) {
        await listener.close();
        return;
      }
      this.#listener = listener;
    }
    this.#isDialling = true;
    for (const peer of this.#peers.values()) peer.dial();
  }

  setPeers(peers: readonly PeerOptions[]): void {
    this.#members = peers;
    if (this.#receiver !== undefined && !this.#isClosed) this.#updatePeers(this.#receiver);
  }

  /** Takes a link of protocol `raft` or `snapshot`; the owner of the listener calls this. */
  accept(link: Link, protocol: Protocol = 'raft'): LinkHandler | undefined {
    if (protocol === 'snapshot') return this.#streams?.accept(link);
    if (protocol !== 'raft' || this.#isClosed || this.#strangers.size >= STRANGERS_MAX)
      return undefined;
    const { clock, helloTimeoutMs } = this.#options;
    this.#strangers.add(link);
    let peer: Peer | undefined;
    const cancelTimeout = clock.after(helloTimeoutMs ?? HELLO_TIMEOUT_MS, () => {
      if (this.#strangers.has(link)) link.close(CLOSE_CODES.helloTimeout, 'handshake timed out');
    });
    return {
      onFrame: (frame) => {
        // The peer sends only its hello on this link; its messages come on the other one.
        if (peer === undefined) peer = this.#onHello(link, frame);
        else link.close(CLOSE_CODES.frameInvalid, 'Unexpected second frame on this connection');
      },
      onClose: (reason) => {
        cancelTimeout();
        this.#strangers.delete(link);
        peer?.detach(link, reason);
      },
      onDrain: () => peer?.drain(link),
    };
  }

  send(messages: readonly Message[]): void {
    if (this.#isClosed) return;
    const encoder = new TurnEncoder();
    for (const peer of this.#peers.values()) {
      const own = messages.filter(({ to }) => to === peer.known.id);
      if (own.length > 0) peer.send(own, encoder);
    }
  }

  /**
   * Sends application data to one peer, or to all (N10). Best effort: dropped while Raft messages
   * are queued for the same link, unless it is urgent, which only small data should be.
   */
  sendApplication(data: Uint8Array, to?: MemberId, { isUrgent = false } = {}): void {
    const peers = to === undefined ? [...this.#peers.values()] : [this.#peers.get(to)];
    for (const peer of peers) peer?.sendApplication(data, isUrgent);
  }

  async sendSnapshot(
    to: MemberId,
    term: Term,
    snapshot: StateSnapshot,
    signal: AbortSignal,
  ): Promise<SnapshotSendResult> {
    if (this.#streams === undefined) return { kind: 'failed', reason: 'the transport is closed' };
    return this.#streams.send(to, term, snapshot, signal);
  }

  exclude(id: MemberId, reason: string): void {
    this.#peers.get(id)?.disconnect({ code: CLOSE_CODES.otherHistory, message: reason });
  }

  /** @internal */
  pollTransit(): readonly FrameInTransit[] {
    return [...this.#peers.values()].flatMap((peer) => peer.pollTransit() ?? []);
  }

  peers(): readonly PeerStatus[] {
    return [...this.#peers.values()].map((peer) => peer.status());
  }

  /** Where a peer responds. That differs from the member table while it moves (N12). */
  addressOf(id: MemberId): string | undefined {
    return this.#peers.get(id)?.address;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const link of [...this.#strangers])
      link.close(CLOSE_CODES.stopping, 'member is shutting down');
    for (const peer of this.#peers.values()) peer.close();
    await this.#streams?.close();
    await this.#listener?.close();
  }

  /** Reconciles the peer table with the member list. */
  #updatePeers(receiver: TransportReceiver): void {
    const { identity } = this.#options;
    const members = new Map<string, PeerOptions>(this.#members.map((each) => [each.id, each]));
    members.delete(identity.memberId);
    for (const [id, peer] of [...this.#peers]) {
      const member = members.get(id);
      const isNewcomer = this.#newcomers.has(id);
      if (member === undefined && isNewcomer && !this.#wasRemoved(id)) continue;
      if (member !== undefined && this.#own.currentAddress) peer.move(member.address);
      if (member !== undefined && !isNewcomer && isSame(peer, member)) continue;
      this.#newcomers.delete(id);
      this.#peers.delete(id);
      peer.close(CLOSE_CODES.removed, 'the member was removed or changed address');
      // A new address does not change which log the member must have (R66).
      if (member !== undefined && !isNewcomer) {
        const { incarnation } = peer.known;
        const logId = member.logId ?? peer.known.logId;
        members.set(id, { ...member, incarnation, ...(logId !== undefined && { logId }) });
      }
    }
    for (const member of members.values()) {
      if (this.#peers.has(member.id)) continue;
      const peer = this.#newPeer(member, receiver);
      this.#peers.set(member.id, peer);
      if (this.#isDialling) peer.dial();
    }
    this.#streams?.dropMembers((id) => !this.#peers.has(id));
  }

  #newPeer(member: PeerOptions, receiver: TransportReceiver): Peer {
    const { network, reconnectMaxMs, helloTimeoutMs, clock, random, logger } = this.#options;
    const { onDismissed, onApplication, onUnreachable } = this.#options;
    return new Peer({
      ...member,
      own: this.#own,
      network,
      receiver,
      reconnectMaxMs,
      helloTimeoutMs: helloTimeoutMs ?? HELLO_TIMEOUT_MS,
      clock,
      random: random.fork(`dial ${member.id}`),
      logger,
      ...(onDismissed && { onDismissed }),
      ...(onApplication && { onApplication }),
      ...(onUnreachable && { onUnreachable }),
    });
  }

  #newStreams(receiver: TransportReceiver): SnapshotStreams {
    const { snapshotStream, network, reconnectMaxMs, helloTimeoutMs, clock, random } =
      this.#options;
    return new SnapshotStreams({
      own: this.#own,
      peerOf: (id) => this.#peers.get(id),
      receiver: receiver.snapshots,
      settings: { ...DEFAULT_SNAPSHOT_STREAM, ...snapshotStream },
      network,
      reconnectMaxMs,
      helloTimeoutMs: helloTimeoutMs ?? HELLO_TIMEOUT_MS,
      clock,
      random: random.fork('snapshots'),
    });
  }

  /** Checks the hello on an incoming link and responds to it. */
  #onHello(link: Link, frame: Uint8Array): Peer | undefined {
    let code: number = CLOSE_CODES.frameInvalid;
    let message = '';
    try {
      const hello = decodeHello(frame);
      const peer = this.#peers.get(hello.memberId as MemberId) ?? this.#newcomer(link, hello);
      const refusal = checkHello(hello, peer?.known, this.#own, link.peerNames);
      if (isAnswered(refusal) && peer !== undefined) {
        link.send(encodeHello(helloTo(hello.memberId, this.#own)));
        if (refusal !== undefined) return peer;
        this.#strangers.delete(link);
        peer.attach(link, hello.address);
        return peer;
      }
      code = refusal?.code ?? CLOSE_CODES.unknownMember;
      message = refusal?.message ?? 'unknown member';
      const isUnknown = code === CLOSE_CODES.unknownMember || code === CLOSE_CODES.certificate;
      if (isUnknown && this.#wasRemoved(hello.memberId as MemberId)) {
        code = CLOSE_CODES.removedMember;
        message = `member ${hello.memberId} was removed from the cluster`;
      }
      if (peer !== undefined) peer.logRefusal(message);
      else this.#logStranger(link, message);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      message = error.message;
      this.#logStranger(link, message);
    }
    link.close(code, message);
    return undefined;
  }

  /**
   * Admits a member that is missing from the table. It may have joined while this member was down,
   * and may be the leader that must bring it up to date. It is dialled at its advertised address
   * until the table lists it or records its removal.
   */
  #newcomer(link: Link, hello: Hello): Peer | undefined {
    const id = hello.memberId as MemberId;
    const receiver = this.#receiver;
    if (receiver === undefined || hello.address === '' || this.#wasRemoved(id)) return undefined;
    if (this.#options.isRemovedCertificate?.(link.peerNames) === true) return undefined;
    if (id === this.#own.identity.memberId || !this.#hasRoomForNewcomer()) return undefined;
    // The cluster's CA signed its certificate, so accept the name in it.
    const name = link.peerNames[0] ?? '';
    const known = { id, name, logId: undefined, incarnation: 0 };
    if (!isAnswered(checkHello(hello, known, this.#own, link.peerNames))) return undefined;
    mark('peer that the table does not name');
    const { address } = hello;
    // Do not report first contacts with members that the table does not list.
    const peer = this.#newPeer({ id, address, name }, silent(receiver));
    this.#newcomers.add(id);
    this.#peers.set(id, peer);
    if (this.#isDialling) peer.dial();
    return peer;
  }

  #hasRoomForNewcomer(): boolean {
    for (const id of [...this.#newcomers]) {
      if (this.#newcomers.size < NEWCOMERS_MAX) break;
      const peer = this.#peers.get(id);
      if (peer?.status().isConnected === true) continue;
      this.#newcomers.delete(id);
      this.#peers.delete(id);
      peer?.close();
    }
    return this.#newcomers.size < NEWCOMERS_MAX;
  }

  #wasRemoved(id: MemberId): boolean {
    return this.#options.isRemovedMember?.(id) ?? false;
  }

  #loggedMs = Number.NEGATIVE_INFINITY;

  #logStranger(link: Link, reason: string): void {
    const { clock, logger } = this.#options;
    const now = clock.monotonicMs();
    if (now - this.#loggedMs < 60_000) return;
    this.#loggedMs = now;
    logger.warn('rejected a connection from a non-member', { address: link.remoteAddress, reason });
  }
}

/** An unrelated log gets a hello and no more. It may know this log, and close with a verdict. */
function isAnswered(refusal: Refusal | undefined): boolean {
  return refusal === undefined || refusal.code === CLOSE_CODES.unrelatedLog;
}

/** Wraps a receiver without its `onFirstContact`. */
function silent(receiver: TransportReceiver): TransportReceiver {
  return {
    receive: (messages) => {
      receiver.receive(messages);
    },
    reportUnreachable: (id) => {
      receiver.reportUnreachable(id);
    },
    reportDisconnected: (id) => receiver.reportDisconnected?.(id),
    ...(receiver.histories && { histories: receiver.histories }),
  };
}
