/**
 * Selects the replica that a client uses. It stays with a healthy one, and dials the next when that
 * one dies, stops, stops responding, cannot serve or has no leader. After a full round of failed
 * endpoints it backs off with full jitter.
 *
 *   none --want--> dialling --hello--> current --gone--> none (and dials on while needed)
 *                                      current --leave--> draining (responses still come) --> gone
 */
import { backoff } from '../../../base/backoff';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import { ClientConnection, type ClientConnectionOwner } from './client-connection';
import { EndpointList } from './endpoint-list';
import { knowsLeader } from './failover-rule';
import { FailoverSearch } from './failover-search';
import { ForeignEndpoints } from './foreign-endpoints';
import { timeOut } from './running-time';
import type { ServerMessage } from '../messages';

/** A selector's timeouts and intervals, in milliseconds. */
export const SELECTOR_TIMES = {
  /**
   * The timeout from dial to hello, doubled after each round in which all endpoints failed. A
   * handshake between busy processes takes seconds, and abandoning it early adds to their load.
   */
  connectTimeoutMs: { first: 2_000, max: 16_000 },
  /** Short, because a caller may be waiting for a cluster that is about to start. */
  backoffMs: { first: 50, max: 250 },
  /** Interval between liveness checks of an idle connection. */
  pingIntervalMs: 1_000,
  /** Checks without any progress before the connection counts as dead. */
  silentLooksMax: 4,
} as const;

/** Stall checks without progress, after which a draining connection's requests go elsewhere. */
const DRAINING_SILENT_CHECKS = 4;

/** The endpoints and dependencies of a {@link ReplicaSelector}. */
export interface SelectorOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly endpoints: readonly string[];
  readonly logger: Logger;
  readonly expectedClusterId?: string | undefined;
  readonly waitsForInput?: boolean | undefined;
}

export interface SelectorOwner {
  /** Requests and watches go to this connection from now on. */
  onCurrent(connection: ClientConnection): void;
  onMessage(connection: ClientConnection, message: ServerMessage): void;
  beforeFlush(connection: ClientConnection): void;
  /** The connection has closed, so its requests in flight will get no response. */
  onLost(connection: ClientConnection, reason: string): void;
  /** The connection is still open, but its requests should be repeated on the current one. */
  onAbandoned(connection: ClientConnection): void;
  /** An idle connection was pinged, and the response is awaited like any other. */
  onPing(): void;
  /** Every endpoint has a release that does not work with this one, so waiting is of no use. */
  onIncompatible(reason: string): void;
  /** The endpoints belong to another cluster now. */
  onReplaced(reason: string): void;
  /** Whether something waits for a connection. */
  isWaiting(): boolean;
  /** Whether a response is awaited on this connection. */
  isUsing(connection: ClientConnection): boolean;
}

/** Maintains one working connection to the cluster. */
export class ReplicaSelector implements ClientConnectionOwner {
  readonly #options: SelectorOptions;
  readonly #owner: SelectorOwner;
  readonly #draining = new Set<ClientConnection>();
  readonly #search: FailoverSearch;
  readonly #foreign: ForeignEndpoints;
  readonly #endpoints: EndpointList;
  #current: ClientConnection | undefined;
  #dialling: ClientConnection | undefined;
  #isDiallingStandby = false;
  /** Endpoints that have failed since the last stable connection. */
  #failures = 0;
  #clusterId: string | undefined;
  /** Why each endpoint failed at its last attempt. */
  readonly #reasons = new Map<string, string>();
  /** The endpoints whose last attempt has failed because of their release. */
  readonly #incompatible = new Set<string>();
  #cancelDial: Cancel | undefined;
  #cancelPing: Cancel | undefined;
  #isClosed = false;

  constructor(options: SelectorOptions, owner: SelectorOwner) {
    this.#options = options;
    this.#owner = owner;
    this.#foreign = new ForeignEndpoints(options.clock);
    this.#endpoints = new EndpointList(options.endpoints, options.random);
    this.#clusterId = options.expectedClusterId;
    this.#search = new FailoverSearch({
      clock: options.clock,
      random: options.random,
      current: () => this.#current,
      endpointCount: () => this.#searchableCount(),
      dialOther: () => this.#dialStandby(),
      failOver: (standby) => this.#failOver(standby),
    });
  }

  /** The connection to use, if there is one. */
  get current(): ClientConnection | undefined {
    return this.#current;
  }

  get expectedClusterId(): string | undefined {
    return this.#clusterId;
  }

  /** Whether another cluster is at the endpoints. */
  get isReplaced(): boolean {
    return this.#foreign.isReplaced;
  }

  /** Why there is no connection, endpoint by endpoint, for messages. */
  get reason(): string {
    const reasons = [...this.#reasons].map(([address, reason]) => `${address}: ${reason}`);
    return reasons.length === 0 ? 'no connection attempted yet' : reasons.join('; ');
  }

  /**
   * Adds the members to the endpoints to dial. They replace the other endpoints at a liveness
   * check at which the current replica knows a leader. A replica without one may be a removed
   * member that lists its former peers. An empty list is ignored.
   */
  setMembers(addresses: readonly string[], by: ClientConnection): void {
    if (addresses.length === 0) return;
    this.#endpoints.addMembers(addresses, by);
  }

  /** Returns to the configured endpoints. */
  forgetMembers(): void {
    this.#endpoints.forgetMembers();
    const current = this.#current;
    if (current === undefined || this.#endpoints.all.includes(current.address)) return;
    this.leave(current, 'it is not among the endpoints');
  }

  /** Starts dialling, unless a connection exists or is being established. */
  want(): void {
    if (this.#current !== undefined || this.#isClosed) return;
    if (this.#dialling === undefined && this.#cancelDial === undefined) this.#dial();
  }

  /** Drains a replica that cannot serve now, and dials the next if requests are waiting. */
  leave(connection: ClientConnection, reason: string): void {
    if (this.#current !== connection) return;
    this.#reasons.set(connection.address, reason);
    this.#drain(connection);
    this.#failures += 1;
    this.#dialAgain();
  }

  /** Switches to `address` once it is connected, and stays if that fails. */
  moveTo(address: string): void {
    if (this.#current === undefined || this.#current.address === address) return;
    if (this.#dialling === undefined && this.#cancelDial === undefined) this.#dial(address);
  }

  /** Closes a draining connection once it has no requests in flight. */
  settle(connection: ClientConnection): void {
    if (this.#draining.has(connection) && !this.#owner.isUsing(connection)) {
      connection.close('failed over to another replica');
    }
  }

  /** `stalledChecks` stall checks in a row have found an old request without a response. */
  onStallCheck(stalledChecks: number): void {
    for (const connection of stalledChecks > 0 ? [...this.#draining] : []) {
      connection.checkSilence();
      const isSilent = connection.silentChecks >= DRAINING_SILENT_CHECKS;
      if (isSilent || !knowsLeader(connection)) this.#owner.onAbandoned(connection);
    }
    if (this.#current !== undefined) this.#search.onStallCheck(this.#current, stalledChecks);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelDial?.();
    this.#cancelPing?.();
    this.#search.reset();
    this.#dialling?.close('client closed');
    this.#current?.close('client closed');
    for (const connection of [...this.#draining]) connection.close('client closed');
  }

  onReady(connection: ClientConnection): void {
    if (connection !== this.#dialling) return;
    // An empty member only guesses its cluster's ID, so this client must not keep to that.
    if (connection.whyEmpty !== undefined) {
      connection.close(connection.whyEmpty);
      return;
    }
    this.#clusterId ??= connection.clusterId;
    const isStandby = this.#isDiallingStandby;
    if (this.#current !== undefined && !isStandby && !connection.hasLeader) {
      connection.close('it has no leader either');
      return;
    }
    this.#endDial();
    if (this.#current !== undefined && isStandby) this.#search.adopt(connection);
    else this.#switchTo(connection);
  }

  onMessage(connection: ClientConnection, message: ServerMessage): void {
    if (connection === this.#search.standby) this.#search.onStandbyMessage();
    else this.#owner.onMessage(connection, message);
  }

  onHealth(connection: ClientConnection): void {
    if (connection === this.#search.standby) this.#search.onStandbyMessage();
    else if (connection === this.#current) this.#search.review();
  }

  onGoodbye(connection: ClientConnection): void {
    if (connection === this.#search.standby) this.#search.closeStandby();
    if (this.#current !== connection) return;
    this.#drain(connection);
    this.want();
  }

  beforeFlush(connection: ClientConnection): void {
    this.#owner.beforeFlush(connection);
  }

  onGone(connection: ClientConnection, reason: string): void {
    if (connection === this.#dialling) {
      this.#reasons.set(connection.address, reason);
      this.#endDial();
      this.#failures += 1;
      this.#noteRelease(connection);
      this.#noteCluster(connection);
      this.#dialAgain();
      return;
    }
    if (connection === this.#search.standby) {
      this.#search.closeStandby();
    } else if (this.#draining.delete(connection)) {
      this.#owner.onLost(connection, reason);
    } else if (connection === this.#current) {
      this.#reasons.set(connection.address, reason);
      this.#options.logger.info('lost the connection to a replica', {
        address: connection.address,
        reason,
      });
      this.#current = undefined;
      this.#cancelPing?.();
      this.#owner.onLost(connection, reason);
      if (this.#owner.isWaiting()) this.want();
    }
  }

  #noteRelease({ address, isIncompatible }: ClientConnection): void {
    if (isIncompatible) this.#incompatible.add(address);
    else this.#incompatible.delete(address);
    const isHopeless = this.#endpoints.all.every((each) => this.#incompatible.has(each));
    if (!isHopeless || this.#current !== undefined) return;
    // Later requests try all endpoints again, since they may have been upgraded.
    this.#incompatible.clear();
    this.#owner.onIncompatible(`${address}: ${this.#reasons.get(address)}`);
  }

  #noteCluster({ address, isForeign }: ClientConnection): void {
    // An old member that still runs has no leader, and so no more events.
    if (this.#current?.hasLeader === true) return;
    const endpoints = [...this.#endpoints.all, ...this.#options.endpoints];
    if (this.#foreign.noteFailure(address, isForeign, endpoints))
      this.#owner.onReplaced(this.reason);
  }

  #trustMembersOf(connection: ClientConnection): void {
    this.#foreign.noteOwn(true);
    this.#endpoints.trustMembersOf(connection);
  }

  /** Counts a current replica without a leader too, which as a learner is no endpoint. */
  #searchableCount(): number {
    const current = this.#current;
    if (current === undefined || current.hasLeader) return this.#endpoints.all.length;
    return new Set([current.address, ...this.#endpoints.all]).size;
  }

  /** Sends new requests elsewhere. Those in flight can still complete. */
  #drain(connection: ClientConnection): void {
    this.#current = undefined;
    this.#draining.add(connection);
  }

  #dial(wanted?: string): void {
    const { network, clock } = this.#options;
    const address = wanted ?? this.#endpoints.takeNext();
    if (address === undefined || this.#isClosed) return;
    const connection = new ClientConnection(network, address, this, this.#options.waitsForInput);
    this.#dialling = connection;
    const rounds = Math.floor(this.#failures / this.#endpoints.all.length);
    const timeoutMs = backoff(SELECTOR_TIMES.connectTimeoutMs, rounds);
    this.#cancelDial = timeOut(clock, timeoutMs, () => connection.close('no response'));
  }

  #endDial(): void {
    this.#dialling = undefined;
    this.#isDiallingStandby = false;
    this.#cancelDial?.();
    this.#cancelDial = undefined;
  }

  /** The next endpoint at once, but a pause after each fruitless round of all of them. */
  #dialAgain(): void {
    const { clock, random } = this.#options;
    const endpoints = this.#endpoints.all;
    if (this.#isClosed || this.#current !== undefined) return;
    // A search for a leader may already be dialling, with its own timeout.
    if (this.#dialling !== undefined || !this.#owner.isWaiting()) return;
    const rounds = Math.floor(this.#failures / endpoints.length);
    if (this.#failures % endpoints.length !== 0) {
      this.#dial();
      return;
    }
    // No discovered member is reachable, so fall back on the configured endpoints too.
    this.#endpoints.addConfigured();
    const limit = backoff(SELECTOR_TIMES.backoffMs, rounds);
    this.#cancelDial = clock.after(random.unit() * limit, () => {
      this.#cancelDial = undefined;
      this.#dial();
    });
  }

  #dialStandby(): void {
    if (this.#dialling !== undefined || this.#cancelDial !== undefined) return;
    this.#endpoints.prepareSearch(this.#current?.address);
    this.#dial();
    this.#isDiallingStandby = true;
  }

  #switchTo(connection: ClientConnection): void {
    this.#reasons.clear();
    this.#incompatible.clear();
    this.#foreign.noteOwn(connection.hasLeader);
    const before = this.#current;
    this.#current = connection;
    if (before !== undefined) this.#draining.add(before);
    this.#search.reset();
    this.#watchOver(connection);
    this.#owner.onCurrent(connection);
    for (const drained of [...this.#draining]) this.settle(drained);
    this.#search.review();
  }

  #failOver(standby: ClientConnection): void {
    const before = this.#current;
    const fields = { from: before?.address, to: standby.address };
    this.#options.logger.info('left a replica that does not serve requests', fields);
    this.#switchTo(standby);
    if (before !== undefined) this.#owner.onAbandoned(before);
  }

  /** Pings a silent connection, and gives it up after a while. */
  #watchOver(connection: ClientConnection): void {
    this.#cancelPing?.();
    let { progress } = connection;
    let silentLooks = 0;
    const look = (): void => {
      if (connection !== this.#current) return;
      this.#failures = 0;
      if (knowsLeader(connection)) this.#trustMembersOf(connection);
      silentLooks = connection.progress === progress ? silentLooks + 1 : 0;
      progress = connection.progress;
      if (silentLooks > SELECTOR_TIMES.silentLooksMax) {
        connection.close('heartbeat timed out');
        return;
      }
      if (silentLooks > 0) {
        connection.checkSilence();
        this.#owner.onPing();
      }
      this.#search.review();
      this.#cancelPing = timeOut(this.#options.clock, SELECTOR_TIMES.pingIntervalMs, look);
    };
    this.#cancelPing = timeOut(this.#options.clock, SELECTOR_TIMES.pingIntervalMs, look);
  }
}
