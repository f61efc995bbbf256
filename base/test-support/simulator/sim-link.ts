/** How frames travel over a link of the simulated network. */
import { copyBytes } from '../../encoding/bytes';
import type { CloseReason, Link, LinkHandler, Protocol } from '../../ports/network';
import type { Random } from '../../ports/random';
import type { BrokenLinks } from './broken-links';
import type { SimNetworkConditions } from './network-conditions';
import type { SimProcess, Simulator } from './simulator';

/** The close code of a link that broke. */
export const ABNORMAL = 1006;
const DEAD_AFTER_MS = 4_000;
const SLOW_LINK_MAX_MS = 600;
const FULL_BYTES = 4 * 1024 * 1024;

/** What a link needs of its network. */
interface LinkNetwork {
  readonly simulator: Simulator;
  readonly random: Random;
  readonly broken: BrokenLinks;
  mayDouble(frame: Uint8Array): boolean;
  conditionsOf(from: SimProcess, to: SimProcess): Readonly<SimNetworkConditions>;
  isHealed(process: SimProcess): boolean;
  delayMs(conditions: SimNetworkConditions): number;
  successor(end: SimLink): SimLink | undefined;
  track(end: SimLink, isOpen: boolean): void;
}

/** One end of a link. */
export class SimLink implements Link {
  readonly peerNames: readonly string[] = [];
  readonly remoteAddress: string;
  readonly process: SimProcess;
  readonly isLossy: boolean;
  readonly isDialled: boolean;
  handler: LinkHandler | undefined;
  isClosed = false;
  isClosedHere = false;
  framesReceived = 0;
  framesSent = 0;
  readonly #network: LinkNetwork;
  readonly #isOfSnapshot: boolean;
  #peer: SimLink | undefined;
  #lastArrivalMs = 0;
  #held: Uint8Array[] = [];
  #isPaused = false;
  /** A sender has seen the buffer full, and expects `onDrain`. */
  #isToDrain = false;
  #unread: Uint8Array[] = [];

  constructor(
    network: LinkNetwork,
    process: SimProcess,
    options: {
      readonly protocol: Protocol;
      readonly remote: string;
      readonly isDialled: boolean;
    },
  ) {
    this.#network = network;
    this.process = process;
    this.isLossy = options.protocol === 'raft';
    this.#isOfSnapshot = options.protocol === 'snapshot';
    this.isDialled = options.isDialled;
    this.remoteAddress = options.remote;
    network.track(this, true);
    process.onKill(() => this.#onKilled());
  }

  get peerProcess(): SimProcess | undefined {
    return this.#peer?.process;
  }

  get bufferedBytes(): number {
    const peer = this.#peer?.process;
    if (peer !== undefined && this.#network.broken.has('full', this.process, peer)) {
      this.#isToDrain = true;
      return FULL_BYTES;
    }
    return this.#held.reduce((sum, frame) => sum + frame.length, 0);
  }

  connect(peer: SimLink): void {
    this.#peer = peer;
  }

  send(frame: Uint8Array): boolean {
    const peer = this.#peer;
    if (this.isClosed || peer === undefined || !this.process.isAlive) return false;
    const copy = copyBytes(frame);
    if (this.#network.broken.has('clog', this.process, peer.process)) this.#held.push(copy);
    else this.#deliver(peer, copy);
    return true;
  }

  afterInput(run: () => void): void {
    this.process.schedule(0, run);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    const unread = this.#unread;
    this.#unread = [];
    for (const frame of unread) this.#receive(frame);
  }

  close(code: number, message: string): void {
    if (this.isClosed) return;
    const reason = { code, message };
    const peer = this.#peer;
    this.isClosedHere = true;
    this.#end();
    // As with real sockets, `onClose` is never called from within `close()`.
    this.process.schedule(0, () => this.handler?.onClose(reason));
    if (peer !== undefined) this.#arrive(peer, () => peer.fail(reason));
  }

  /** The link broke, or the other end closed it. */
  fail(reason: CloseReason): void {
    if (this.isClosed) return;
    this.#end();
    if (this.process.isAlive) this.handler?.onClose(reason);
  }

  /** Sends the held frames once the network is healed. */
  release(): void {
    const peer = this.#peer;
    if (peer === undefined || (this.#held.length === 0 && !this.#isToDrain)) return;
    this.#isToDrain = false;
    const held = this.#held;
    this.#held = [];
    for (const frame of held) this.#deliver(peer, frame);
    this.process.schedule(0, () => {
      if (!this.isClosed) this.handler?.onDrain?.();
    });
  }

  #deliver(peer: SimLink, frame: Uint8Array): void {
    const network = this.#network;
    if (network.broken.has('cut', this.process, peer.process)) {
      // Raft repeats its messages, but a hello relies on TCP's retransmission.
      if (this.framesSent === 0) this.#held.push(frame);
      return;
    }
    const isFirst = this.framesSent++ === 0;
    if (!this.isLossy || isFirst) {
      // Snapshot frames have checksums too, so they are also corrupted.
      if (this.#isOfSnapshot && !isFirst) this.#maybeFlip(peer, frame);
      this.#arrive(peer, () => peer.#receive(frame));
    } else this.#deliverLossy(peer, frame);
  }

  #deliverLossy(peer: SimLink, frame: Uint8Array): void {
    const network = this.#network;
    const { random } = network;
    const conditions = network.conditionsOf(this.process, peer.process);
    const has = (rate: number): boolean => rate > 0 && random.unit() < rate;
    if (has(conditions.doubleRate) && network.mayDouble(frame)) {
      // Mostly soon, now and then minutes later.
      const lateMs = conditions.doubleLateMs * random.unit() ** 8;
      const copy = copyBytes(frame);
      peer.process.simulator.schedule(network.delayMs(conditions) + lateMs, () => {
        // A trickle of old heartbeats would keep healed members from electing a leader.
        if (network.isHealed(peer.process)) return;
        const now = network.successor(peer);
        if (now?.process.isAlive === true) now.process.schedule(0, () => now.#receive(copy));
      });
    }
    if (has(conditions.dropRate)) return;
    this.#maybeFlip(peer, frame);
    const isStale = has(conditions.staleRate);
    const receive = (): void => {
      if (isStale && peer.isClosed) peer.handler?.onFrame(frame);
      else peer.#receive(frame);
    };
    if (has(conditions.overtakeRate)) {
      peer.process.schedule(network.delayMs(conditions), receive);
    } else this.#arrive(peer, receive);
  }

  #maybeFlip(peer: SimLink, frame: Uint8Array): void {
    const { random } = this.#network;
    const { flipRate } = this.#network.conditionsOf(this.process, peer.process);
    if (flipRate === 0 || random.unit() >= flipRate) return;
    const at = random.below(frame.length);
    frame[at] = (frame[at] as number) ^ (1 << random.below(8));
  }

  /** Runs `run` at the other end, after everything sent before. */
  #arrive(peer: SimLink, run: () => void): void {
    const network = this.#network;
    const { nowMs } = network.simulator;
    const isSlow = network.broken.has('slow', this.process, peer.process);
    const delayMs =
      network.delayMs(network.conditionsOf(this.process, peer.process)) +
      (isSlow ? network.random.unit() * SLOW_LINK_MAX_MS : 0);
    const atMs = Math.max(this.#lastArrivalMs, nowMs + delayMs);
    this.#lastArrivalMs = atMs;
    peer.process.schedule(atMs - nowMs, run);
  }

  #receive(frame: Uint8Array): void {
    if (this.isClosed) return;
    this.framesReceived += 1;
    if (this.#isPaused) this.#unread.push(frame);
    else this.handler?.onFrame(frame);
  }

  #end(): void {
    this.isClosed = true;
    this.#network.track(this, false);
  }

  #onKilled(): void {
    if (this.isClosed) return;
    const peer = this.#peer;
    this.#end();
    if (peer === undefined) return;
    const reason = { code: ABNORMAL, message: 'the process ended' };
    // Across a cut the peer gets no close notification, and detects the loss by ping timeout.
    if (!this.#network.broken.has('cut', this.process, peer.process)) {
      this.#arrive(peer, () => peer.fail(reason));
    } else peer.process.schedule(DEAD_AFTER_MS, () => peer.fail(reason));
  }
}
