/** Serves a store on links of the protocol `kv`: any number of clients, each with many watches. */
import type { Credentials } from '../../../base/ports/credentials';
import type { Link, LinkHandler } from '../../../base/ports/network';
import type { Logger } from '../../../base/ports/logger';
import { RELEASE_NUMBER } from '../../../base/releases';
import { ClientMemory } from '../../client-memory';
import type { LogMarks } from '../../founding';
import type { LoadMonitor } from '../../load/load-monitor';
import { Passwords } from '../access/passwords';
import type { Taps } from '../access/tap';
import { PROTOCOL_VERSION, type LeaderView, type ServerBody } from '../messages';
import { ConnectionAccess, type Authentication } from './connection-access';
import { ConnectionLoad } from './connection-load';
import { ANY_ORIGIN, type LinkOrigin } from './link-origin';
import { RequestCounts, type RequestCount } from './request-counts';
import { ServerConnection } from './server-connection';
import type { StateGate } from './state-gate';
import type { ServedStore } from './watch-source';

/** Whether a replica can serve clients: it follows a leader, or is one. */
export interface LeaderHealth {
  hasLeader(): boolean;
  /** Subscribes to changes, and returns the function that unsubscribes. */
  onChange(tell: (hasLeader: boolean) => void): () => void;
}

/** What lets clients tell a deposed or partitioned replica from a slow one (S58). */
interface Elections {
  readonly timeoutMs: number;
  view(): LeaderView;
  /** Subscribes to changes of term or leader, and returns the function that unsubscribes. */
  onChange(tell: () => void): () => void;
}

/** The store, identity and health sources of a {@link KvServer}. */
export interface KvServerOptions {
  readonly store: ServedStore;
  readonly clusterId: string;
  readonly memberId: string;
  readonly health: LeaderHealth;
  /** Absent for a store without elections. */
  readonly elections?: Elections;
  /** Tells this store from another with its cluster ID. Absent for a store without a log. */
  readonly logMarks?: (() => LogMarks) | undefined;
  /** Checks passwords. Absent for a store whose every client is trusted. */
  readonly credentials?: Credentials | undefined;
  readonly members?: Authentication['members'];
  /** Absent for a store whose state is always complete. */
  readonly gate?: StateGate;
  readonly logger: Logger;
  /** The member's budget for all protocols. Default: one of the server's own. */
  readonly memory?: ClientMemory;
  /** Absent for a store that no other process can reach. */
  readonly load?: LoadMonitor;
  /** Absent unless faults are enabled. */
  readonly taps?: Taps | undefined;
}

/** The server side of the native protocol. */
export class KvServer {
  readonly #options: KvServerOptions;
  readonly #connections = new Set<ServerConnection>();
  readonly #authentication: Authentication | undefined;
  readonly #memory: ClientMemory;
  readonly #stopHealth: () => void;
  #isStopping = false;
  #isGraceOver = false;
  #onDrained: (() => void) | undefined;
  readonly #answers = new RequestCounts();

  constructor(options: KvServerOptions) {
    this.#options = options;
    this.#memory = options.memory ?? new ClientMemory();
    const { credentials, members } = options;
    this.#authentication = credentials && {
      credentials,
      members,
      passwords: new Passwords(credentials),
    };
    const tell = (): void => {
      const health = { kind: 'health', ...this.#health() } as const;
      for (const connection of this.#connections) connection.write(0, health);
    };
    const stops = [options.health.onChange(tell), options.elections?.onChange(tell)];
    this.#stopHealth = () => stops.forEach((stop) => stop?.());
  }

  /** The requests served since the start, by kind and outcome. */
  get answers(): readonly RequestCount[] {
    return this.#answers.list();
  }

  /** Connected clients. */
  get connections(): number {
    return this.#connections.size;
  }

  /** Takes over an accepted link; undefined while the server stops. */
  accept(
    link: Link,
    origin: LinkOrigin = ANY_ORIGIN,
    taps = this.#options.taps,
  ): LinkHandler | undefined {
    if (this.#isStopping) return undefined;
    const { store, logger, load, gate } = this.#options;
    const access = new ConnectionAccess(store, origin, this.#authentication, gate);
    const connection: ServerConnection = new ServerConnection(link, {
      store,
      origin,
      access,
      gate,
      memory: this.#memory,
      load: load && new ConnectionLoad(load, link, access),
      hello: () => this.#hello(origin),
      isStopping: () => this.#isStopping,
      onGone: () => {
        this.#connections.delete(connection);
        this.#checkDrained();
      },
      onAnswer: (kind, outcome) => this.#answers.add(kind, outcome),
      onIdle: () => this.#checkDrained(),
      onMalformed: ({ remoteAddress }, error) =>
        logger.warn('closed a connection after a malformed frame', {
          remoteAddress,
          error: error.message,
        }),
      onIncompatible: ({ remoteAddress }, reason) =>
        logger.warn('rejected a client of another release', { remoteAddress, reason }),
    });
    if (taps !== undefined) connection.tap(taps);
    this.#connections.add(connection);
    return connection;
  }

  /**
   * Lets faults reach the open connections. A client with watches is told to connect again, and so
   * to open them again. Returns whether there was one.
   */
  tapConnections(taps: Taps): boolean {
    const watching = [...this.#connections].filter((connection) => connection.tap(taps));
    for (const connection of watching) connection.sayGoodbye();
    return watching.length > 0;
  }

  /**
   * Pushes the member list after a change. A client must learn of new members before the last one
   * that it knows is gone.
   */
  async tellMembers(): Promise<void> {
    const list = await this.#options.store.membership.memberList();
    for (const connection of this.#connections) connection.tellMembers(list);
  }

  /**
   * Sends clients elsewhere and rejects new requests. Resolves when all clients have left, or when
   * `grace` is over and no request is pending. The grace period lets requests in transit arrive,
   * which would otherwise have an unknown outcome. The caller bounds the wait, then calls {@link
   * close}.
   */
  drain(grace: Promise<void>): Promise<void> {
    this.#isStopping = true;
    this.#stopHealth();
    for (const connection of this.#connections) connection.sayGoodbye();
    void grace.then(() => {
      this.#isGraceOver = true;
      this.#checkDrained();
    });
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      this.#checkDrained();
    });
  }

  /** Ends all connections. May be called twice. */
  close(): void {
    this.#isStopping = true;
    this.#stopHealth();
    for (const connection of [...this.#connections]) connection.close();
    this.#connections.clear();
  }

  #hello(origin: LinkOrigin): ServerBody {
    const { clusterId, memberId, elections, logMarks } = this.#options;
    return {
      kind: 'hello',
      protocolVersion: PROTOCOL_VERSION,
      release: RELEASE_NUMBER,
      clusterId,
      memberId,
      ...(origin.mayBeClient && { hasTurns: true }),
      ...(this.#authentication && { takesLogin: true }),
      ...(elections && { electionTimeoutMs: Math.ceil(elections.timeoutMs) }),
      ...(logMarks && { logMarks: logMarks() }),
      ...this.#health(),
    };
  }

  #health(): { readonly hasLeader: boolean; readonly leaderView?: LeaderView } {
    const { health, elections } = this.#options;
    return { hasLeader: health.hasLeader(), ...(elections && { leaderView: elections.view() }) };
  }

  #checkDrained(): void {
    if (!this.#isGraceOver && this.#connections.size > 0) return;
    for (const connection of this.#connections) if (connection.requests > 0) return;
    this.#onDrained?.();
  }
}
