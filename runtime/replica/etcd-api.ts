/**
 * Etcd's API on the port of a replica, beside keelson's own wire. What serves it is loaded when its
 * first client comes: it does not slow down the start.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { failConnection } from '../../base/http/contain-faults';
import type { WebPages } from '../../base/pages/pages';
import { realCredentials, servePage, type WebHandler } from '../../base/node';
import type { Clock } from '../../base/ports/clock';
import type { Random } from '../../base/ports/random';
import type { EtcdServer, MeterCall, ServedMember } from '../../store/etcd';
import type { Replica, ReplicaConfig } from '../../store/replica';
import type { DownloadParts } from '../../backup/etcd/downloads';
import { WITHDRAWN } from '../../store/replica/withdrawal/withdrawals';
import { admitsSocket } from './guarded-sockets';
import { HeldConnections } from './held-connections';
import { NOT_SERVING, startingPage } from './slow-start';

/** How passwords are hashed, and which tokens a login gets. */
export interface LoginOptions extends Pick<ServedMember, 'tokenTtlMs' | 'jwt'> {
  readonly bcryptCost?: number;
}

/** The replica that the etcd API serves, and the API's settings. */
export interface EtcdFaceOptions extends DownloadParts {
  readonly replica: Replica;
  readonly config: Pick<ReplicaConfig, 'clusterId' | 'memberId' | 'limits' | 'memory'>;
  readonly login?: LoginOptions | undefined;
  /** The scheme of the member's URLs: `http` if it has no certificates. */
  readonly scheme: 'http' | 'https';
  readonly peerUrlsOf?: ServedMember['peerUrlsOf'];
  readonly holderOf?: ServedMember['holderOf'];
  readonly taps?: ServedMember['taps'];
  readonly pages: WebPages;
  readonly random: Random;
}

function serveStarting(pages: WebPages, request: IncomingMessage, response: ServerResponse): void {
  response.setHeader('connection', 'close');
  servePage(pages, request, response);
}

/** Handles the etcd API's connections. Only liveness passes until `begin` supplies the replica. */
export class EtcdFace implements WebHandler {
  #options: EtcdFaceOptions | undefined;
  #server: EtcdServer | undefined;
  readonly #meterCall: MeterCall | undefined;
  readonly #held: HeldConnections;

  constructor(clock: Clock, meterCall?: MeterCall) {
    this.#held = new HeldConnections(clock, () => this.#taker());
    this.#meterCall = meterCall;
  }

  /** Starts serving, now that the replica is open. */
  begin(options: EtcdFaceOptions): void {
    this.#options = options;
  }

  /** Whether a client has ever connected. */
  get isUsed(): boolean {
    return this.#server !== undefined;
  }

  onHttp2(socket: Socket): void {
    this.#held.accept(socket);
  }

  onRequest(request: IncomingMessage, response: ServerResponse): void {
    // Probes get their response at once.
    const isCall = request.method === 'POST';
    if (isCall && this.#holds(request.socket, () => this.onRequest(request, response))) return;
    if (!this.#admits(request.socket)) {
      response.writeHead(403, { connection: 'close' }).end(`${WITHDRAWN}\n`);
      return;
    }
    const server = this.#serving();
    if (server !== undefined) {
      server.onRequest(request, response);
      return;
    }
    serveStarting((path, query) => Promise.resolve(startingPage(path, query)), request, response);
  }

  /** Serves the plain HTTP of the peer ports. */
  readonly forPeers: WebHandler = {
    onRequest: (request, response) => {
      const pages = this.#serving()?.peerPages;
      if (pages === undefined) serveStarting(() => Promise.resolve(NOT_SERVING), request, response);
      else servePage(pages, request, response);
    },
  };

  /** Rejects new calls, and lets those in flight finish. */
  async close(): Promise<void> {
    this.#options = undefined;
    this.#held.close();
    await this.#server?.close();
  }

  /** A gRPC client moves to another member if it cannot connect, but not if a write is rejected. */
  #taker(): ((socket: Socket) => void) | undefined {
    if (this.#options?.replica.hearing !== undefined) return undefined;
    const gap = this.#options?.replica.gap;
    // That is no start: it lasts as long as the member is cut off from the leader.
    if (gap === 'missedAuthentication') return (socket) => void socket.destroy();
    const server = gap === undefined ? this.#serving() : undefined;
    if (server === undefined) return undefined;
    return (socket) => (this.#admits(socket) ? server.onHttp2(socket) : void socket.destroy());
  }

  #admits(socket: Socket): boolean {
    return admitsSocket(this.#options?.replica.withdrawals, socket);
  }

  /** Whether the client must wait until the replica has heard its peers. `serve` runs then. */
  #holds(socket: Socket, serve: () => void): boolean {
    const hearing = this.#options?.replica.hearing;
    if (hearing === undefined) return false;
    socket.on('error', () => socket.destroy());
    hearing
      .then(() => socket.destroyed || serve())
      .catch((error: unknown) => failConnection(socket, error));
    return true;
  }

  #serving(): EtcdServer | undefined {
    if (this.#options === undefined) return undefined;
    // Catching up can take long, so with other gaps the probes and metrics still get a response.
    const { gap } = this.#options.replica;
    if (gap === 'rebuilt' || gap === 'awaitsAuthentication') return undefined;
    if (this.#server === undefined) {
      const { EtcdServer: Server } =
        require('../../store/etcd') as typeof import('../../store/etcd');
      this.#server = new Server(this.#member(this.#options));
    }
    return this.#server;
  }

  #member(options: EtcdFaceOptions): ServedMember {
    const { replica, config, clock, scheme, pages, random } = options;
    const { clusterId, memberId } = config;
    const { Downloads } =
      require('../../backup/etcd/downloads') as typeof import('../../backup/etcd/downloads');
    const downloads = new Downloads(options);
    return {
      store: replica.kv,
      clusterId,
      memberId,
      health: replica.health,
      knowsLeader: () => replica.knowsLeader,
      mayServe: () => replica.mayServe,
      term: () => replica.term,
      quotaBytes: replica.figures().quotaBytes,
      memory: replica.clientMemory,
      requestBytesMax: config.limits?.requestBytesMax,
      operationsPerTxnMax: config.limits?.operationsPerTxnMax,
      scheme,
      peerUrlsOf: options.peerUrlsOf,
      membership: replica.membership,
      snapshotFile: (download) => downloads.file(download),
      pages,
      meterCall: this.#meterCall,
      load: replica.load,
      clock,
      random: random.fork('etcd'),
      credentials: realCredentials(options.login?.bcryptCost),
      keys: replica.keys,
      tokenTtlMs: options.login?.tokenTtlMs,
      jwt: options.login?.jwt,
      holderOf: options.holderOf,
      taps: options.taps,
      logger: options.logger,
    };
  }
}
