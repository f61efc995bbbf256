/**
 * One port in front of several API servers: each connection is handed, byte for byte, to one that
 * responds. TLS passes through untouched, so clients still see the API server's own certificate. A
 * connection stays where it is; when its API server dies or hangs it ends, and the client's next
 * one goes to another.
 */
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { containFaults } from '../base/http/contain-faults';
import { LISTEN_BACKLOG, TCP_KEEPALIVE } from '../base/socket-options';
import {
  formatAddress,
  listenError,
  parseAddress,
  type ConnectionLimit,
  type HostPort,
} from '../base/node';
import type { Cancel, Clock } from '../base/ports/clock';
import { BackendHealth, TICK_MS } from './backend-health';

export interface FrontPortOptions {
  readonly listen: HostPort;
  /** The API servers that live now. */
  readonly backends: () => readonly HostPort[];
  readonly clock: Clock;
  readonly log: (message: string) => void;
  readonly connections?: ConnectionLimit;
  /** How many clients may be connected at once. */
  readonly connectionsMax?: number;
}

/** A front port that is listening. */
export interface FrontPort {
  readonly address: string;
  close(): void;
}

const CONNECTIONS_MAX = 10_000;
const CONNECT_TIMEOUT_MS = 1_000;

/** Starts handing out connections, to each API server in turn. */
export function openFrontPort(options: FrontPortOptions): Promise<FrontPort> {
  const balancer = new Balancer(options);
  const server = createServer({
    pauseOnConnect: true,
    allowHalfOpen: true,
    noDelay: true,
    ...TCP_KEEPALIVE,
  });
  containFaults(server, {
    error: (message, fields) => options.log(`${message}: ${String(fields?.['cause'])}`),
  });
  server.maxConnections = options.connectionsMax ?? CONNECTIONS_MAX;
  server.on('connection', (client) => balancer.accept(client));
  return new Promise((resolve, reject) => {
    const wanted = formatAddress(options.listen);
    server.once('error', (error) => reject(listenError(wanted, error)));
    server.listen(options.listen.port, options.listen.host, LISTEN_BACKLOG, () => {
      server.removeAllListeners('error');
      // Accepting may fail for want of descriptors: that connection is lost, the port is not.
      server.on('error', () => undefined);
      options.connections?.guard(server, { isOpaque: true });
      balancer.checkHealth();
      const { port } = server.address() as AddressInfo;
      resolve({
        address: formatAddress({ host: options.listen.host, port }),
        close: () => {
          server.close();
          balancer.close();
        },
      });
    });
  });
}

class Balancer {
  readonly #options: FrontPortOptions;
  readonly #health: BackendHealth;
  /** The open sockets, with the API server's address for those that carry a client's bytes. */
  readonly #sockets = new Map<Socket, string | undefined>();
  readonly #probes = new Map<string, Socket>();
  #turn = 0;
  #cancelTick: Cancel | undefined;

  constructor(options: FrontPortOptions) {
    this.#options = options;
    this.#health = new BackendHealth({
      log: options.log,
      probe: (address) => this.#probe(address),
      disconnect: (address) => {
        for (const [socket, to] of this.#sockets) if (to === address) socket.destroy();
      },
    });
  }

  accept(client: Socket): void {
    this.#keep(client);
    const usable = this.#health.usable(this.#addresses());
    this.#turn += 1;
    const first = this.#turn % usable.length;
    this.#tryNext(client, [...usable.slice(first), ...usable.slice(0, first)]);
  }

  /** Checks the API servers now and periodically, until the port is closed. */
  checkHealth(): void {
    this.#health.tick(this.#addresses());
    this.#cancelTick = this.#options.clock.after(TICK_MS, () => this.checkHealth());
  }

  close(): void {
    this.#cancelTick?.();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #addresses(): readonly string[] {
    return this.#options.backends().map(formatAddress);
  }

  #probe(address: string): void {
    this.#probes.get(address)?.destroy();
    const probe = this.#keep(connect(parseAddress(address) as HostPort));
    this.#probes.set(address, probe);
    probe.once('end', () => this.#health.heard(address));
    probe.resume().end();
  }

  #tryNext(client: Socket, [address, ...rest]: readonly string[]): void {
    if (address === undefined || client.destroyed) {
      client.destroy();
      return;
    }
    const to = parseAddress(address) as HostPort;
    const server = this.#keep(connect({ ...to, noDelay: true, allowHalfOpen: true }), address);
    client.once('close', () => server.destroy());
    // The last one may only have a full backlog, as when all clients of another one arrive.
    const cancel = this.#options.clock.after(CONNECT_TIMEOUT_MS, () => {
      if (rest.length > 0) server.destroy();
    });
    let isConnected = false;
    server.once('connect', () => {
      isConnected = true;
      cancel();
      server.on('data', () => this.#health.heard(address));
      client.pipe(server);
      server.pipe(client);
    });
    server.once('close', () => {
      cancel();
      if (isConnected) client.destroy();
      else this.#tryNext(client, rest);
    });
  }

  #keep(socket: Socket, address?: string): Socket {
    this.#sockets.set(socket, address);
    socket.once('close', () => this.#sockets.delete(socket));
    // `close` follows and is what decides; an unheard `error` would end the supervisor.
    return socket.on('error', () => undefined);
  }
}
