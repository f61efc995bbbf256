/** Serves a store on links of the protocol `kv`: any number of clients, each with many watches. */
import type { Link, LinkHandler } from '../../../base/ports/network';
import type { Logger } from '../../../base/ports/logger';
import { PROTOCOL_VERSION, type LeaderView, type ServerBody } from '../messages';
import { RequestCounts, type RequestCount } from './request-counts';
import { ServerConnection } from './server-connection';
import type { ServedStore } from './watch-source';

/** Whether a replica is of use: it follows a leader, or is one. */
export interface LeaderHealth {
  hasLeader(): boolean;
  /** Tells changes; returns the way to stop. */
  onChange(tell: (hasLeader: boolean) => void): () => void;
}

/** What lets clients tell a deposed or partitioned replica from a slow one (S58). */
export interface Elections {
  readonly timeoutMs: number;
  view(): LeaderView;
  /** Tells each change of term or leader; returns the way to stop. */
  onChange(tell: () => void): () => void;
}

/** What a server is made of. */
export interface KvServerOptions {
  readonly store: ServedStore;
  readonly clusterId: string;
  readonly memberId: string;
  readonly health: LeaderHealth;
  /** Absent for a store without elections. */
  readonly elections?: Elections;
  readonly logger: Logger;
}

/** The serving end of the wire. */
export class KvServer {
  readonly #options: KvServerOptions;
  readonly #connections = new Set<ServerConnection>();
  readonly #stopHealth: () => void;
  #isStopping = false;
  #isGraceOver = false;
  #onDrained: (() => void) | undefined;
  readonly #answers = new RequestCounts();

  constructor(options: KvServerOptions) {
    this.#options = options;
    const tell = (): void => {
      const health = { kind: 'health', ...this.#health() } as const;
      for (const connection of this.#connections) connection.write(0, health);
    };
    const stops = [options.health.onChange(tell), options.elections?.onChange(tell)];
    this.#stopHealth = () => stops.forEach((stop) => stop?.());
  }

  /** The requests that were answered since the start. */
  get answers(): readonly RequestCount[] {
    return this.#answers.list();
  }

  /** Connected clients. */
  get connections(): number {
    return this.#connections.size;
  }

  /** Takes over an accepted link; undefined while the server stops. */
  accept(link: Link): LinkHandler | undefined {
    if (this.#isStopping) return undefined;
    const { store, logger } = this.#options;
    const connection = new ServerConnection(link, {
      store,
      hello: () => this.#hello(),
      isStopping: () => this.#isStopping,
      onGone: (gone) => {
        this.#connections.delete(gone);
        this.#checkDrained();
      },
      onAnswer: (kind, outcome) => this.#answers.add(kind, outcome),
      onIdle: () => this.#checkDrained(),
      onMalformed: ({ remoteAddress }, error) =>
        logger.warn('closed a connection after a malformed frame', {
          remoteAddress,
          error: error.message,
        }),
    });
    this.#connections.add(connection);
    return connection;
  }

  /**
   * The members changed: clients must know it before the last one that they know is gone, and with
   * it whom they could ask.
   */
  async tellMembers(): Promise<void> {
    const list = await this.#options.store.membership.memberList();
    for (const connection of this.#connections) connection.tellMembers(list);
  }

  /**
   * Tells clients to go elsewhere, refuses what is new, and resolves when all have gone, or when
   * `grace` is over and what was under way is answered: a request that is on its way to a link that
   * closes would end with an unknown outcome. The caller bounds the wait and calls {@link close}.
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

  #hello(): ServerBody {
    const { clusterId, memberId, elections } = this.#options;
    return {
      kind: 'hello',
      protocolVersion: PROTOCOL_VERSION,
      clusterId,
      memberId,
      hasSessions: true,
      ...(elections && { electionTimeoutMs: Math.ceil(elections.timeoutMs) }),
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
