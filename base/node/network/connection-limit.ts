/**
 * Keeps clients from taking the descriptors that the process needs for its files and peers.
 *
 * The system hands out the lowest free descriptor. So if clients only ever keep low ones, the high
 * ones stay reserved, across all listeners and threads and whatever a host program has open, and
 * nothing has to be counted. A connection that gets a high descriptor is *undecided* until its
 * first request shows what it is:
 *
 *   a peer ............ stays
 *   a health check .... gets its response, and is closed
 *   a client .......... is refused
 *   nothing yet ....... is closed after a timeout, or earlier to make room for a new one
 */
import type { Server, Socket } from 'node:net';
import { descriptorShares, type DescriptorShares } from '../../descriptor-shares';
import { isProbePath } from '../../health';
import type { Counter, MetricsRegistry } from '../../metrics';
import type { Cancel, Clock } from '../../ports/clock';
import type { Logger } from '../../ports/logger';
import { currentOpenFilesLimit, openFilesLimit } from '../process/open-files-limit';

const UNDECIDED_MS = 5_000;
const LOG_INTERVAL_MS = 10_000;
const LIMIT_AGE_MS = 1_000;

/** A connection with a reserved descriptor. */
interface Reserved {
  readonly socket: Socket;
  /** The port and the remote host. */
  readonly source: string;
  readonly cancelTimeout: Cancel;
  kind: 'undecided' | 'probe' | 'peer' | 'refused';
}

export interface ConnectionLimitOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  /** Overrides the process's limit on open files. */
  readonly openFilesLimit?: number;
  /** The process runs a member and nothing else, so clients get a larger share. */
  readonly isOnlyMember?: boolean;
}

/** The limit of all listeners of a member, an API server or a supervisor. */
export class ConnectionLimit {
  readonly #options: ConnectionLimitOptions;
  /** Oldest first. */
  readonly #reserved = new Map<string, Reserved>();
  #limit: { readonly value: number; readonly readAtMs: number } | undefined;
  #counter: Counter | undefined;
  #refused = 0;
  #nextLogMs = -Infinity;

  constructor(options: ConnectionLimitOptions) {
    this.#options = options;
  }

  /** Declares the metric of refused connections. */
  countIn(registry: MetricsRegistry): void {
    this.#counter = registry.counter({
      name: 'keelson_connections_refused_total',
      help: 'Connections refused because clients had used their share of the file descriptors.',
    });
    this.#counter.increment([], this.#refused);
  }

  /**
   * Screens a server's connections, ahead of the `connection` listeners that it has. A server that
   * cannot see requests is `opaque`, and refuses at once.
   */
  guard(server: Server, { isOpaque = false } = {}): void {
    const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
    server.removeAllListeners('connection');
    server.on('connection', (socket: Socket) => {
      const shares = descriptorShares(this.#currentLimit(), this.#options);
      const isAdmitted =
        descriptorOf(socket) < Math.max(0, shares.clients) ||
        (!isOpaque && this.#reserve(socket, shares));
      if (isAdmitted) for (const each of listeners) each.call(server, socket);
      else {
        socket.destroy();
        this.#count();
      }
    });
    // The system has dropped a connection that it could not accept.
    server.on('error', () => server.listening && this.#count());
  }

  /** Whether a connection, or the one below a TLS socket, is beyond the clients' share. */
  isBeyond(socket: Socket): boolean {
    return this.#find(socket) !== undefined;
  }

  /** Whether to serve a request. Otherwise the caller responds with an error, or closes. */
  admitsRequest(socket: Socket, method = '', url = ''): boolean {
    const reserved = this.#find(socket);
    if (reserved === undefined) return true;
    if (method !== 'GET' || !isProbePath(url)) return this.#refuse(reserved);
    if (reserved.kind === 'undecided') reserved.kind = 'probe';
    return true;
  }

  /** Whether a connection may stay for good. Otherwise the caller closes it. */
  admitsLink(socket: Socket, isPeer: boolean): boolean {
    const reserved = this.#find(socket);
    if (reserved === undefined) return true;
    const peers = [...this.#reserved.values()].filter(({ kind }) => kind === 'peer').length;
    const hasRoom = peers < descriptorShares(this.#currentLimit()).peers;
    if (!isPeer || !hasRoom) return this.#refuse(reserved);
    reserved.kind = 'peer';
    reserved.cancelTimeout();
    return true;
  }

  #find(socket: Socket): Reserved | undefined {
    return this.#reserved.size === 0 ? undefined : this.#reserved.get(keyOf(socket));
  }

  #reserve(socket: Socket, shares: DescriptorShares): boolean {
    // It has been reset already.
    if (socket.remoteAddress === undefined) return false;
    const others = [...this.#reserved.values()].filter(
      (each) => each.kind !== 'peer' && !each.socket.destroyed,
    );
    if (others.length >= shares.undecided) oldestOfBusiestSource(others)?.socket.destroy();
    const key = keyOf(socket);
    const reserved: Reserved = {
      socket,
      source: `${socket.localPort} ${socket.remoteAddress}`,
      cancelTimeout: this.#options.clock.after(UNDECIDED_MS, () => socket.destroy()),
      kind: 'undecided',
    };
    this.#reserved.set(key, reserved);
    socket.once('close', () => {
      reserved.cancelTimeout();
      if (this.#reserved.get(key) === reserved) this.#reserved.delete(key);
      if (reserved.kind === 'undecided') this.#count();
    });
    return true;
  }

  #refuse(reserved: Reserved): false {
    if (reserved.kind !== 'refused') this.#count();
    reserved.kind = 'refused';
    return false;
  }

  #count(): void {
    const { clock, logger } = this.#options;
    this.#refused += 1;
    this.#counter?.increment([]);
    if (clock.monotonicMs() < this.#nextLogMs) return;
    this.#nextLogMs = clock.monotonicMs() + LOG_INTERVAL_MS;
    logger.warn('refusing connections: too many open files; close clients, or raise ulimit -n', {
      limit: this.#currentLimit(),
      refused: this.#refused,
    });
  }

  #currentLimit(): number {
    const { clock, openFilesLimit: given } = this.#options;
    if (given !== undefined) return given;
    const readAtMs = clock.monotonicMs();
    this.#limit ??= { value: openFilesLimit(Infinity), readAtMs };
    if (readAtMs - this.#limit.readAtMs >= LIMIT_AGE_MS) {
      this.#limit = { value: currentOpenFilesLimit() ?? this.#limit.value, readAtMs };
    }
    return this.#limit.value;
  }
}

/**
 * The connection to evict, chosen so that a flood from elsewhere does not end a peer's handshake.
 */
function oldestOfBusiestSource(connections: readonly Reserved[]): Reserved | undefined {
  const counts = new Map<string, number>();
  for (const { source } of connections) counts.set(source, (counts.get(source) ?? 0) + 1);
  const most = Math.max(...counts.values());
  return connections.find(({ source }) => counts.get(source) === most);
}

/** Node has no public accessor. It is -1 on Windows, whose sockets have no such limit. */
function descriptorOf(socket: Socket): number {
  return (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
}

/** Identifies a connection. A TLS socket and the TCP socket below it have the same key. */
function keyOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return [localAddress, localPort, remoteAddress, remotePort].join();
}
