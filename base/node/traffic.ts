/** Bytes of frames by protocol and peer, over all links that there were. */
import type { Protocol } from '../ports/network';

/** What went to and came from one peer by one protocol. Its links add to it. */
export interface Traffic {
  readonly protocol: Protocol;
  /** The first name that its certificate proves; without certificates its host. */
  readonly peer: string;
  sentBytes: number;
  receivedBytes: number;
}

/** Finds the record of a link once, so that a frame costs an addition. */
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
      found = { protocol, peer, sentBytes: 0, receivedBytes: 0 };
      this.#all.set(key, found);
    }
    return found;
  }
}
