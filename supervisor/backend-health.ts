/**
 * Tells an API server that hangs from one that is busy. Any byte that a server sends shows that it
 * runs. One that has been silent for a tick is probed with a connection that ends at once: the
 * kernel accepts that for a process that hangs, but only the process closes it.
 *
 * `/readyz` would be the wrong question. Without a quorum it fails on every server, although all
 * still serve watches and cached reads, and under load it waits behind other requests.
 *
 * It counts ticks and not elapsed time, so a suspended machine raises no alarm.
 */

/** Interval between calls of `tick`. */
export const TICK_MS = 1_000;
/** A server that is silent for so long gets no new connections. */
const SILENT_TICKS = 4;
/**
 * After this many more silent ticks, a server loses its connections. A leader has 10 s to renew its
 * Lease.
 */
const HUNG_TICKS = 2;
/** A probe that found the server's backlog full would otherwise retry ever more rarely. */
const PROBE_TICKS = 5;

/** What is done to a server, which is known by its address. */
export interface BackendActions {
  /** Replaces an earlier probe. The response is a call of `heard`. */
  readonly probe: (address: string) => void;
  readonly disconnect: (address: string) => void;
  readonly log: (message: string) => void;
}

interface Silence {
  ticks: number;
  /** Ticks beyond `SILENT_TICKS` in which another server responded. */
  hungTicks: number;
}

/** The servers behind one front port. */
export class BackendHealth {
  readonly #actions: BackendActions;
  readonly #silences = new Map<string, Silence>();

  constructor(actions: BackendActions) {
    this.#actions = actions;
  }

  heard(address: string): void {
    const hungTicks = this.#silences.get(address)?.hungTicks ?? 0;
    if (hungTicks > 0) this.#actions.log(`the API server at ${address} responds again`);
    this.#silences.delete(address);
  }

  /** The servers that get new connections. If all are silent, a client may as well wait for any. */
  usable(addresses: readonly string[]): readonly string[] {
    const responsive = addresses.filter((each) => !this.#isSilent(each));
    return responsive.length > 0 ? responsive : addresses;
  }

  /** `addresses` are those of the servers that the supervisor takes for running. */
  tick(addresses: readonly string[]): void {
    for (const address of this.#silences.keys()) {
      if (!addresses.includes(address)) this.#silences.delete(address);
    }
    for (const address of addresses) {
      const silence = this.#silences.getOrInsert(address, { ticks: 0, hungTicks: 0 });
      silence.ticks += 1;
      if (silence.ticks % PROBE_TICKS === 2) this.#actions.probe(address);
    }
    const usable = this.usable(addresses);
    for (const [address, silence] of this.#silences) {
      if (usable.includes(address)) continue;
      silence.hungTicks += 1;
      if (silence.hungTicks === 1) {
        this.#actions.log(`the API server at ${address} does not respond; using the others`);
      }
      if (silence.hungTicks > HUNG_TICKS) this.#actions.disconnect(address);
    }
  }

  #isSilent(address: string): boolean {
    return (this.#silences.get(address)?.ticks ?? 0) >= SILENT_TICKS;
  }
}
