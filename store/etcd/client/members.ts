/**
 * Selects the etcd member that a client uses, and fails over when it dies, stops responding or
 * cannot serve. Connections are dialled only on demand.
 */
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Http2Client, Http2Connection } from '../../../base/ports/http2-client';
import type { Logger } from '../../../base/ports/logger';
import type { Random } from '../../../base/ports/random';
import { storeError } from '../../errors';

/** The endpoints and dependencies of {@link EtcdMembers}. */
export interface EtcdMembersOptions {
  readonly http2: Http2Client;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
}

const CONNECT_TIMEOUT_MS = 2_000;
const PAUSE_MS = 100;

/** Maintains one working connection. */
export class EtcdMembers {
  readonly #options: EtcdMembersOptions;
  /** Why each endpoint failed at its last attempt. */
  readonly #reasons = new Map<string, string>();
  readonly #leaveListeners = new Set<(reason: string) => void>();
  #current: Http2Connection | undefined;
  #dialling: Promise<boolean> | undefined;
  #next: number;
  #isClosed = false;

  constructor(options: EtcdMembersOptions) {
    this.#options = options;
    // A random first endpoint spreads clients over the members.
    this.#next = options.random.below(options.endpoints.length);
  }

  /** Returns the current connection, dialling if needed. Fails if there is none by the deadline. */
  async connection(deadlineMs: number, signal?: AbortSignal): Promise<Http2Connection> {
    const { clock, random } = this.#options;
    while (this.#current === undefined) {
      if (signal?.aborted === true) throw signal.reason;
      if (this.#isClosed) {
        throw storeError('STORE_STOPPED', 'The etcd client is closed');
      }
      if (clock.monotonicMs() >= deadlineMs) throw this.#unreachable();
      this.#dialling ??= this.#dialAll().finally(() => (this.#dialling = undefined));
      const isFound = await this.#dialling;
      if (!isFound) await delay(clock, PAUSE_MS * (0.5 + random.unit()), signal);
    }
    if (signal?.aborted === true) throw signal.reason;
    return this.#current;
  }

  /** Sends new calls to the next member. Calls in flight on this one may still complete. */
  leave(connection: Http2Connection, reason: string): void {
    if (this.#current !== connection) return;
    this.#options.logger.info('disconnecting from an etcd endpoint', { reason });
    this.#current = undefined;
    connection.close();
    for (const listener of this.#leaveListeners) listener(reason);
  }

  /** Leaves the member in use, if any. */
  leaveCurrent(reason: string): void {
    if (this.#current !== undefined) this.leave(this.#current, reason);
  }

  /** Calls `listener` whenever a member is left, until cancelled. */
  onLeave(listener: (reason: string) => void): Cancel {
    this.#leaveListeners.add(listener);
    return () => this.#leaveListeners.delete(listener);
  }

  close(): void {
    this.#isClosed = true;
    this.#current?.close();
    this.#current = undefined;
  }

  /** Tries each endpoint once, until one connects. Returns false if none did. */
  async #dialAll(): Promise<boolean> {
    const { http2, endpoints } = this.#options;
    for (let tried = 0; tried < endpoints.length; tried++) {
      const endpoint = endpoints[this.#next++ % endpoints.length] as string;
      try {
        const connection = await http2.connect(endpoint, CONNECT_TIMEOUT_MS, () =>
          this.leave(connection, `${endpoint} closed the connection`),
        );
        this.#reasons.clear();
        this.#current = connection;
        if (this.#isClosed) this.close();
        return true;
      } catch (error) {
        this.#reasons.set(endpoint, (error as Error).message);
      }
    }
    return false;
  }

  #unreachable(): Error {
    const reasons = Array.from(this.#reasons, ([endpoint, reason]) => `${endpoint}: ${reason}`);
    const message = `All etcd endpoints are unreachable: ${reasons.join('; ')}`;
    return storeError('STORE_UNREACHABLE', message);
  }
}
