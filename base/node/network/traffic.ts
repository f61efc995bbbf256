/** Counts frame bytes by protocol and peer, across all past and present links. */
import type { Protocol } from '../../ports/network';

/** The byte counters for one peer and protocol, shared by its links. */
export interface Traffic {
  readonly protocol: Protocol;
  /** The first DNS name in its certificate; its host without TLS. */
  readonly peer: string;
  sentBytes: number;
  receivedBytes: number;
  /** The latest round trip times of its Raft links. A reader removes those that it has seen. */
  readonly roundTripsMs: number[];
}

/** Each link looks up its record once, so counting a frame costs only an addition. */
export class TrafficTable {
  readonly #all = new Map<string, Traffic>();

  /** All records, in the order in which the peers were met. */
  get all(): readonly Traffic[] {
    return [...this.#all.values()];
  }

  of(protocol: Protocol, peerNames: readonly string[], remoteAddress: string): Traffic {
    const peer = peerNames[0] ?? remoteAddress.replace(/:\d+$/, '');
    const key = `${protocol} ${peer}`;
    let found = this.#all.get(key);
    if (found === undefined) {
      found = { protocol, peer, sentBytes: 0, receivedBytes: 0, roundTripsMs: [] };
      this.#all.set(key, found);
    }
    return found;
  }
}
