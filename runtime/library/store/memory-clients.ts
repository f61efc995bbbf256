/**
 * Connects the clients of a store in memory. Its hub starts with the first call that needs one, so
 * a store that uses no faults pays for none.
 */
import { ElapsedClock } from '../../../base/node/elapsed-clock';
import { dialPort } from '../../../base/node/network/port-link';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import { StoreClient } from '../../../store/client';
import type { CallHub } from '../../../store/faults/hub/calls';
import { offerFindings } from '../../../store/faults/hub/findings';
import { FaultHub } from '../../../store/faults/hub/hub';
import { joinInThread } from '../../../store/faults/hub/in-thread';
import type { HubLine } from '../../../store/faults/member/hub-line';
import { MemberTap } from '../../../store/faults/member/member-tap';
import {
  ANY_ORIGIN,
  createKvClient,
  type AbortableKvClient,
  type KvServer,
  type ServedStore,
  type Taps,
} from '../../../store/wire';
import type { MemoryParts } from './memory-store';

/** The name of the client that `openStore` returns. */
const MAIN = 'main';

interface Options {
  readonly store: ServedStore;
  readonly server: KvServer;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Pick<Logger, 'warn'>;
  readonly requestTimeoutMs: number | undefined;
}

interface Started {
  readonly hub: FaultHub;
  readonly line: HubLine;
  /** Resolves when the hub knows the leases and watches that are older than itself. */
  readonly isComplete: Promise<unknown>;
}

/** The clients of one store, and their hub. */
export class MemoryClients implements MemoryParts {
  readonly network: Network;
  /** The main client's connection. */
  readonly kv: AbortableKvClient;
  readonly #options: Options;
  readonly #named: StoreClient[] = [];
  #started: Started | undefined;
  #onMainDialled: (() => void) | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.network = this.#networkOf(MAIN);
    this.kv = this.#kvOn(this.network, options.random);
  }

  readonly callHub: CallHub = async (name, args) => {
    const { hub, isComplete } = this.#start();
    await isComplete;
    return hub.call(name, args);
  };

  connect(name: string): StoreClient {
    const { random, logger } = this.#options;
    this.#start();
    const kv = this.#kvOn(this.#networkOf(name), random.fork(`client ${this.#named.length}`));
    const client = new StoreClient(kv, new ElapsedClock(), { logger });
    this.#named.push(client);
    return client;
  }

  close(): void {
    for (const client of this.#named.splice(0)) client.close();
    this.#onMainDialled?.();
    this.#started?.hub.close();
  }

  #start(): Started {
    if (this.#started !== undefined) return this.#started;
    const { store, clock, logger } = this.#options;
    const hub = new FaultHub({ store: () => store, clock, logger });
    offerFindings(hub, clock);
    const line = joinInThread(hub);
    const isComplete = this.#adoptMain(hub, line);
    // Only a store that has ended fails it, and no call may be waiting.
    isComplete.catch(() => undefined);
    return (this.#started = { hub, line, isComplete });
  }

  async #adoptMain(hub: FaultHub, line: HubLine): Promise<void> {
    const { store, server } = this.#options;
    const isMoving = server.tapConnections(this.#tapsOf(line, MAIN));
    const dialled = new Promise<void>((resolve) => (this.#onMainDialled = resolve));
    for (const leaseId of (await store.leaseList()).leaseIds) hub.adoptLease(MAIN, leaseId);
    // On the new connection, this request follows the watches.
    if (isMoving) await dialled.then(() => this.kv.currentRevision());
  }

  #tapsOf(line: HubLine, name: string): Taps {
    const { store, clock } = this.#options;
    return (client) => new MemberTap({ line, store, clock }, client, name);
  }

  #networkOf(name: string): Network {
    return {
      dial: (_address, _protocol, handler) => {
        const taps = this.#started && this.#tapsOf(this.#started.line, name);
        if (name === MAIN) this.#onMainDialled?.();
        return dialPort((link) => this.#options.server.accept(link, ANY_ORIGIN, taps), handler);
      },
      listen: () => Promise.reject(new Error('A client does not listen')),
    };
  }

  #kvOn(network: Network, random: Random): AbortableKvClient {
    const { clock, requestTimeoutMs } = this.#options;
    return createKvClient({ network, clock, random, endpoints: ['memory'], requestTimeoutMs });
  }
}
