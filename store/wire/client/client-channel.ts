/**
 * Joins the parts of a client below its API: the connections, the requests and watches that travel
 * on them, the write session, and the stall timer. It routes each message of a replica to its part.
 */
import type { Clock } from '../../../base/ports/clock';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import type { Network } from '../../../base/ports/network';
import type { Random } from '../../../base/ports/random';
import { storeError, type StoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { MemberList } from '../../membership';
import type { Session } from '../../write-id';
import type { ServerMessage, TurnKeys } from '../messages';
import { fromWireFailure } from '../wire-failure';
import type { ClientConnection, MemberTurn } from './client-connection';
import { ClientRequests } from './client-requests';
import { RenewalDetour } from './renewal-detour';
import { ReplicaSelector } from './replica-selector';
import { replacedError } from './request-errors';
import { WatchTable } from './client-watch-table';
import { RollbackCheck } from './rollback-check';
import { RunningTime } from './running-time';
import { StallTimer } from './stall-timer';
import { WriteSessions } from './write-sessions';

/** Longer than a replica's own write deadline, because its response is more informative. */
const REQUEST_TIMEOUT_MS = 10_000;
/** For a replica that does not report its own: that of the default profile. */
const ELECTION_TIMEOUT_MS = 500;

/** Where a client connects, and with what. */
export interface ChannelOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * @internal The only cluster that gets a request or a password. Default: that of the first
   * replica that responds.
   */
  readonly expectedClusterId?: string;
  /** Interchangeable replica addresses, as `host:port`. */
  readonly endpoints: readonly string[];
  readonly logger?: Logger;
  /** How long a request may take, fail-over included. Default 10 s. */
  readonly requestTimeoutMs?: number | undefined;
  /** For a server: requests caused by different sockets share a frame. Needs real timers. */
  readonly waitsForInput?: boolean;
  /**
   * A request that finds another cluster or CA at the endpoints is not retriable. A server leaves
   * this off, since it reloads its certificates.
   */
  readonly givesUpIfReplaced?: boolean;
}

/** The callbacks from a channel to its client. */
export interface ChannelOwner {
  /** Requests go to another replica from now on. */
  onCurrent(): void;
  /** A replica has sent the member list, on request or unprompted. */
  onMembers(list: MemberList, connection: ClientConnection): void;
}

/** Carries requests and watches to whichever replica is current. */
export class ClientChannel {
  readonly selector: ReplicaSelector;
  readonly requests: ClientRequests;
  readonly watches: WatchTable;
  readonly #owner: ChannelOwner;
  readonly #stalls: StallTimer;
  readonly #rollback: RollbackCheck;
  readonly #detour: RenewalDetour;
  /** Messages for watches that wait for the rollback check. Their windows bound them. */
  readonly #held: Parameters<WatchTable['receive']>[] = [];
  #lastId = 0;

  constructor(options: ChannelOptions, owner: ChannelOwner) {
    this.#owner = owner;
    const { clock, random, requestTimeoutMs: timeoutMs = REQUEST_TIMEOUT_MS } = options;
    this.selector = this.#createSelector(options);
    this.#detour = new RenewalDetour(options.network, (...from) => this.#onMessage(...from));
    this.#stalls = new StallTimer({
      clock,
      intervalMs: () => (this.selector.current?.electionTimeoutMs ?? ELECTION_TIMEOUT_MS) / 2,
      lastId: () => this.#lastId,
      oldestId: () => this.#oldestId(),
      onCheck: (stalledChecks) => this.selector.onStallCheck(stalledChecks),
    });
    const time = new RunningTime(clock);
    const common = {
      current: (): ClientConnection | undefined => this.selector.current,
      nextId: (): number => this.#nextId(),
      want: (): void => this.selector.want(),
      reason: (): string => this.selector.reason,
    };
    this.#rollback = new RollbackCheck({
      ...common,
      clock,
      hasWatches: () => this.watches.size > 0,
      failWatches: (error) => this.watches.fail(error),
    });
    this.watches = new WatchTable({
      ...common,
      refuse: (startRevision) => this.#rollback.refuse(startRevision),
      beforeAttach: () => this.#rollback.ask(),
      deadlineMs: () => {
        this.requests.sweepLater();
        return time.monotonicMs() + timeoutMs;
      },
      onStarted: () => this.requests.sendHeld(),
    });
    this.requests = new ClientRequests({
      ...common,
      clock,
      time,
      random: random.fork('retry'),
      timeoutMs,
      sessions: new WriteSessions({
        onRejected: (error) => this.requests.rejectWaiting(error, (each) => each.needsSession),
        open: () => this.#openSession(),
        onOpened: () => this.requests.sendWaiting(),
      }),
      watches: this.watches,
      isReplaced: () => options.givesUpIfReplaced === true && this.selector.isReplaced,
      leave: (connection, reason) => this.selector.leave(connection, reason),
      settle: (connection) => this.selector.settle(connection),
      detour: (connection, id, body) => this.#detour.send(connection, id, body),
      expire: (nowMs) => this.watches.expire(nowMs),
    });
  }

  /** The newest revision in any response so far (S50). */
  get seenRevision(): Revision {
    return this.#rollback.seenRevision;
  }

  takeTurn(keys: TurnKeys): MemberTurn | undefined {
    return this.selector.current?.takeTurn(this.#nextId(), keys);
  }

  close(failure?: StoreError): void {
    this.#stalls.close();
    this.#rollback.close();
    this.#detour.close();
    this.requests.close(failure);
    // Before the watches: their cancellations could flush writes that were just reported as unsent.
    this.selector.close();
    this.watches.close(failure);
  }

  #createSelector(options: ChannelOptions): ReplicaSelector {
    const { random, logger = nullLogger } = options;
    return new ReplicaSelector(
      { ...options, random: random.fork('session'), logger },
      {
        onCurrent: (connection) => this.#onCurrent(connection),
        onMessage: (connection, message) => this.#onMessage(connection, message),
        beforeFlush: (connection) => this.watches.writeDue(connection),
        onLost: (connection, reason) => {
          this.watches.lost(connection);
          this.requests.lost(connection, reason);
        },
        onAbandoned: (connection) => this.requests.reclaim(connection),
        onIncompatible: (reason) => {
          const error = storeError('STORE_INVALID', `Cannot use the store at ${reason}`);
          this.requests.rejectWaiting(error);
          this.watches.fail(error);
        },
        onReplaced: (reason) => this.watches.fail(replacedError('Watch', reason)),
        onPing: () => this.#stalls.start(),
        isWaiting: () => this.requests.isWaiting || this.watches.size > 0,
        isUsing: (connection) => this.requests.isUsing(connection),
      },
    );
  }

  /** Numbers a message, and starts the stall timer: every message with an id awaits a response. */
  #nextId(): number {
    this.#lastId += 1;
    this.#stalls.start();
    return this.#lastId;
  }

  #oldestId(): number | undefined {
    if ((this.selector.current?.silentChecks ?? 0) > 0) return 0;
    const ids = [this.requests.oldestId, this.watches.oldestId].filter((id) => id !== undefined);
    return ids.length === 0 ? undefined : Math.min(...ids);
  }

  /** Opens a session. A repeat only leaves an unused one, so it is retried like a read. */
  async #openSession(): Promise<Session> {
    const response = await this.requests.request({ kind: 'openSession' }, 'read');
    if (response.kind === 'session') return response.session;
    throw storeError('STORE_INVALID', `Unexpected response to openSession: ${response.kind}`);
  }

  #onCurrent(connection: ClientConnection): void {
    this.#detour.close();
    this.#rollback.moveTo(connection);
    // Watches first: what this client writes next must reach those that it opened before.
    this.watches.moveTo(connection);
    this.requests.sendWaiting();
    this.#stalls.restart();
    this.#owner.onCurrent();
  }

  #onMessage(connection: ClientConnection, { id, body }: ServerMessage): void {
    this.#rollback.see(id, body);
    const { isJudging } = this.#rollback;
    if (!isJudging && this.#held.length > 0) {
      for (const held of this.#held.splice(0)) this.watches.receive(...held);
    }
    switch (body.kind) {
      case 'watchStarted':
        this.watches.receive(connection, id, body);
        return;
      case 'events':
      case 'progress':
      case 'watchEnded': {
        if (isJudging) this.#held.push([connection, id, body]);
        else this.watches.receive(connection, id, body);
        return;
      }
      case 'failure': {
        const error = fromWireFailure(body.failure);
        if (!this.requests.fail(connection, id, error)) this.watches.unanswered(id);
        return;
      }
      case 'pong':
        return;
      case 'members':
        this.#owner.onMembers(body.list, connection);
        this.requests.answer(connection, id, body);
        return;
      default: {
        this.requests.answer(connection, id, body);
        return;
      }
    }
  }
}
