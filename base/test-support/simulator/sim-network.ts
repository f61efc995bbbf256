/**
 * An in-process network on virtual time, with delays, drops, cuts (also one-way) and clogs. Frames
 * keep their order per direction. A `raft` link may also drop, duplicate, reorder and corrupt
 * frames, which Raft must tolerate; the first frame each way is exempt, so that links can be
 * established. Any other link breaks instead, as TCP would.
 */
import { KeelsonError } from '../../error';
import type { Acceptor, Link, LinkHandler, Listener, Network, Protocol } from '../../ports/network';
import type { Random } from '../../ports/random';
import { BrokenLinks } from './broken-links';
import { GOOD_NETWORK, type SimNetworkConditions } from './network-conditions';
import { ABNORMAL, SimLink } from './sim-link';
import type { SimProcess, Simulator } from './simulator';

const DIAL_TIMEOUT_MS = 500;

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
    const isHealed = this.isHealed(from) && this.isHealed(to);
    return isHealed ? GOOD_NETWORK : this.conditions;
  }

  isHealed({ name }: SimProcess): boolean {
    return this.healed.has(name);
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
