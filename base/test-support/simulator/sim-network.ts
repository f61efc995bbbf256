/**
 * An in-process network on virtual time, with delays, drops, cuts (also one-way) and clogs. Frames
 * keep their order per direction. A `raft` link may also drop, duplicate, reorder and corrupt
 * frames, which Raft must tolerate; the first frame each way is exempt, so that links can be
 * established. Any other link breaks instead, as TCP would.
 */
import { copyBytes } from '../../encoding/bytes';
import { KeelsonError } from '../../error';
import type {
  Acceptor,
  CloseReason,
  Link,
  LinkHandler,
  Listener,
  Network,
  Protocol,
} from '../../ports/network';
import type { Random } from '../../ports/random';
import { BrokenLinks } from './broken-links';
import { GOOD_NETWORK, type SimNetworkConditions } from './network-conditions';
import type { SimProcess, Simulator } from './simulator';

const DIAL_TIMEOUT_MS = 500;
const DEAD_AFTER_MS = 4_000;
const ABNORMAL = 1006;
const SLOW_LINK_MAX_MS = 600;
const FULL_BYTES = 4 * 1024 * 1024;

interface Bound {
  readonly process: SimProcess;
  readonly accept: Acceptor;
}

/** All links of a simulated cluster. */
export class SimNetwork {
  readonly conditions: SimNetworkConditions = { ...GOOD_NETWORK };
  /** Names of the processes between which `GOOD_NETWORK` applies. */
  healed: ReadonlySet<string> = new Set();
  /** Whether a frame may be duplicated. A duplicated proposal would be a second request. */
  mayDouble: (frame: Uint8Array) => boolean = () => true;
  readonly simulator: Simulator;
  readonly random: Random;
  readonly bound = new Map<string, Bound>();
  readonly broken = new BrokenLinks();
  readonly ends = new Set<SimLink>();
  #nextPort = 1;

  constructor(simulator: Simulator) {
    this.simulator = simulator;
    this.random = simulator.random.fork('network');
  }

  /** The network as one process uses it. */
  of(process: SimProcess): Network {
    return {
      listen: (address, accept) => this.#listen(process, address, accept),
      dial: (address, protocol, handler) => this.#dial(process, address, protocol, handler),
    };
  }

  /** Loses what `from` sends to `to`, by process name, until healed. A new link's frames wait. */
  cut(from: string, to: string): void {
    this.broken.add('cut', from, to);
    for (const end of this.ends) {
      const names = [end.process.name, end.peerProcess?.name];
      if (!end.isLossy && names.includes(from) && names.includes(to)) {
        end.fail({ code: ABNORMAL, message: 'the connection broke' });
      }
    }
  }

  /** Cuts both ways between the groups. */
  partition(one: readonly string[], other: readonly string[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b);
        this.cut(b, a);
      }
    }
  }

  /** Holds what `from` sends to `to`: it stays in the sender's buffer until healed. */
  clog(from: string, to: string): void {
    this.broken.add('clog', from, to);
  }

  /** Like `clog`, but the send buffer also reports full, so senders have to queue. */
  full(from: string, to: string): void {
    this.clog(from, to);
    this.broken.add('full', from, to);
  }

  /** Delays everything that `from` sends to `to`, until healed. */
  slow(from: string, to: string): void {
    this.broken.add('slow', from, to);
  }

  /** Clears all link faults and releases the held frames. */
  heal(): void {
    this.broken.clear();
    for (const end of [...this.ends]) end.release();
  }

  conditionsOf(from: SimProcess, to: SimProcess): Readonly<SimNetworkConditions> {
    const isHealed = this.healed.has(from.name) && this.healed.has(to.name);
    return isHealed ? GOOD_NETWORK : this.conditions;
  }

  delayMs({ delayMinMs, delayMaxMs, tailRate, tailMeanMs } = this.conditions): number {
    const ms = delayMinMs + this.random.unit() * (delayMaxMs - delayMinMs);
    const isLate = tailRate > 0 && this.random.unit() < tailRate;
    return isLate ? ms - Math.log(1 - this.random.unit()) * tailMeanMs : ms;
  }

  /** Whether `listener` has sent a frame on a Raft link that `dialler` opened. */
  hasAnswered(listener: SimProcess, dialler: SimProcess): boolean {
    return [...this.ends].some(
      (end) =>
        end.process === listener &&
        end.peerProcess === dialler &&
        end.isLossy &&
        !end.isDialled &&
        end.framesSent > 0,
    );
  }

  /** The open link end that now has the role of `end`: same processes, direction and lossiness. */
  successor(end: SimLink): SimLink | undefined {
    for (const each of this.ends) {
      const isSameWay = each.isDialled === end.isDialled && each.isLossy === end.isLossy;
      const isSamePair =
        each.process.name === end.process.name && each.peerProcess?.name === end.peerProcess?.name;
      if (isSameWay && isSamePair && each.framesReceived > 0) return each;
    }
    return undefined;
  }

  track(end: SimLink, isOpen: boolean): void {
    if (isOpen) this.ends.add(end);
    else this.ends.delete(end);
  }

  #listen(process: SimProcess, address: string, accept: Acceptor): Promise<Listener> {
    const [host = '', port] = address.split(':');
    const real = port === '0' ? `${host}:${this.#nextPort++}` : address;
    if (this.bound.has(real)) {
      const message = `Cannot listen at ${real} as it is in use`;
      return Promise.reject(
        new KeelsonError('NETWORK_ADDRESS_IN_USE', message, { retriable: false }),
      );
    }
    const bound: Bound = { process, accept };
    this.bound.set(real, bound);
    const close = (): void => {
      if (this.bound.get(real) === bound) this.bound.delete(real);
    };
    process.onKill(close);
    return Promise.resolve({
      address: real,
      close: () => {
        close();
        return Promise.resolve();
      },
    });
  }

  #dial(process: SimProcess, address: string, protocol: Protocol, handler: LinkHandler): Link {
    const near = new SimLink(this, process, { protocol, remote: address, isDialled: true });
    near.handler = handler;
    const bound = this.bound.get(address);
    const isReachable =
      bound !== undefined &&
      !this.broken.has('cut', process, bound.process) &&
      !this.broken.has('cut', bound.process, process);
    if (!isReachable) {
      const waitMs = bound === undefined ? this.delayMs() : DIAL_TIMEOUT_MS;
      process.schedule(waitMs, () => near.fail({ code: ABNORMAL, message: 'cannot connect' }));
      return near;
    }
    process.schedule(this.delayMs(), () => {
      if (near.isClosed) return;
      const target = this.bound.get(address);
      if (target === undefined) {
        near.fail({ code: ABNORMAL, message: 'cannot connect' });
        return;
      }
      const far = new SimLink(this, target.process, {
        protocol,
        remote: process.name,
        isDialled: false,
      });
      near.connect(far);
      far.connect(near);
      const accepted = target.accept(far, protocol);
      if (accepted === undefined) {
        far.close(1008, 'refused');
        return;
      }
      far.handler = accepted;
      near.handler?.onOpen?.();
    });
    return near;
  }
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
  framesReceived = 0;
  framesSent = 0;
  readonly #network: SimNetwork;
  readonly #isOfSnapshot: boolean;
  #peer: SimLink | undefined;
  #lastArrivalMs = 0;
  #held: Uint8Array[] = [];
  #isPaused = false;
  /** A sender has seen the buffer full, and expects `onDrain`. */
  #isToDrain = false;
  #unread: Uint8Array[] = [];

  constructor(
    network: SimNetwork,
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
