/**
 * Links as WebSockets, over TLS (N1) or, on request, plaintext. A link's protocol is the
 * WebSocket subprotocol, so an incompatible wire change gets a new name, and old and new versions
 * reject each other before the first frame.
 *
 * Authentication: by default both sides accept only certificates from the cluster's CA, and a
 * dialler also requires the cluster's peer name in the server's certificate. A link exposes the
 * verified names (`peerNames`), which the layer above uses for authorization.
 */
import type { IncomingMessage, Server } from 'node:http';
import { connect, type Socket } from 'node:net';
import {
  createSecureContext,
  TLSSocket,
  type ConnectionOptions,
  type SecureContext,
} from 'node:tls';
import { WebSocket, WebSocketServer } from 'ws';
import { assert } from '../../assert';
import { browserRejection, type Origins } from '../../http/browser-guard';
import { containFaults, containWith, type FaultLogger } from '../../http/contain-faults';
import { onUpgradeInTurn } from '../../http/upgrade-in-turn';
import type { Acceptor, Link, LinkHandler, Listener, Network, Protocol } from '../../ports/network';
import { nextExpiryMs, trustAnchors, withoutExpired } from '../../tls';
import { isLoopback } from './address';
import type { ConnectionLimit } from './connection-limit';
import { DialledLinks } from './dialled-links';
import { onDialFailure } from './handshake-failure';
import { closerOf, createUpgradeServer, serveOrigins, type WebHandler } from './http-listener';
import { listenOn } from './listen-on';
import { replaceServerTls, type ServerTls } from './https-server';
import { SameUserGuard, type SameUserOptions } from './same-user/same-user-guard';
import { TrafficTable, type Traffic } from './traffic';
import { unusableLink } from './unusable-link';
import { connectAfter } from './ws-connect-after';
import { endUnlessConnected, sendIfAllowed } from './ws-dial-request';
import { CLOSE, WS_NETWORK_LIMITS, WsLink, type WsNetworkLimits } from './ws-link';
import { clientAddress } from '../../client-address';
import { OpenLinks } from './ws-open-links';
import { serverCheckOf } from './ws-server-check';

export interface WsNetworkOptions {
  readonly security:
    | {
        readonly kind: 'plaintext';
        /** Accepts and dials only processes of this user and of root. */
        readonly sameUser?: SameUserOptions | undefined;
      }
    | (ServerTls & {
        readonly kind: 'tls';
        /** The DNS name that a dialled server's certificate must have. Default: its host. */
        readonly peerName?: string | undefined;
      });
  readonly limits?: Partial<WsNetworkLimits>;
  /** Addresses to dial in place of others. */
  readonly redirects?: ReadonlyMap<string, string> | undefined;
  /** A Unix socket to dial in place of every address. Only for plaintext. */
  readonly socketPath?: string;
  /** Returns why an address must not be dialled now, if so. */
  readonly checkDial?: ((address: string) => string | undefined) | undefined;
  /** The address to bind in place of the advertised one that `listen` is given. */
  readonly listenAddress?: string | undefined;
  /** Serves other protocols on the same port. */
  readonly web?: WebHandler;
  /** The web pages that may call the port. */
  readonly origins?: Origins | undefined;
  /** Given for a member's network. Its port keeps descriptors for peers, and it dials as one. */
  readonly connections?: ConnectionLimit | undefined;
  /** Who uses the port, if peers and clients do not share it. */
  readonly side?: 'peer' | 'client';
  /** What dialled links call themselves: a word of up to 20 lower-case letters. */
  readonly program?: string | undefined;
  /** Is told of faults in the handlers of accepted connections. */
  readonly logger?: FaultLogger | undefined;
}

/** Marks a member's link in the clients' protocol, by which it forwards calls to the leader. */
const PEER_HEADER = 'keelson-peer';
const PROGRAM_HEADER = 'keelson-program';

const SUBPROTOCOLS: Readonly<Record<Protocol, string>> = {
  raft: 'keelson-raft.v1',
  kv: 'keelson-kv.v1',
  snapshot: 'keelson-snapshot.v1',
};
const PROTOCOLS = new Map(
  Object.entries(SUBPROTOCOLS).map(([protocol, name]) => [name, protocol as Protocol]),
);

/**
 * With a key of zeros, ws skips its masking at both ends, which costs about 6 ms of CPU per MiB.
 * Masks protect caching HTTP proxies (RFC 6455, 10.3), which see nothing under TLS or on loopback.
 */
function leaveUnmasked(key: Buffer): void {
  key.fill(0);
}

export class WsNetwork implements Network {
  #security: WsNetworkOptions['security'];
  readonly #redirects: WsNetworkOptions['redirects'];
  readonly #socketPath: string | undefined;
  readonly #checkDial: WsNetworkOptions['checkDial'];
  readonly #listenAddress: string | undefined;
  readonly #web: WebHandler | undefined;
  readonly #origins: Origins | undefined;
  readonly #connections: ConnectionLimit | undefined;
  readonly #side: WsNetworkOptions['side'];
  readonly #program: string | undefined;
  readonly #logger: FaultLogger | undefined;
  readonly #sameUser: SameUserGuard | undefined;
  #secureContext: SecureContext | undefined;
  /** When the next trusted CA expires. Undefined until the CAs are first used. */
  #trustEndsMs: number | undefined;
  readonly #limits: WsNetworkLimits;
  readonly #links: OpenLinks;
  readonly #dialled = new DialledLinks();
  readonly #servers = new Set<Server>();
  readonly #traffic = new TrafficTable();

  constructor(options: WsNetworkOptions) {
    this.#security = options.security;
    const sameUser = options.security.kind === 'plaintext' ? options.security.sameUser : undefined;
    this.#sameUser = sameUser && new SameUserGuard(sameUser);
    this.#web = options.web;
    this.#origins = options.origins;
    this.#connections = options.connections;
    this.#side = options.side;
    this.#program = options.program;
    this.#logger = options.logger;
    this.#redirects = options.redirects;
    this.#socketPath = options.socketPath;
    this.#checkDial = options.checkDial;
    this.#listenAddress = options.listenAddress;
    this.#limits = { ...WS_NETWORK_LIMITS, ...options.limits };
    this.#links = new OpenLinks(this.#limits, this.#dialled, () => this.#dropExpired());
  }

  /** Bytes sent to and received from each peer so far. */
  get traffic(): readonly Traffic[] {
    return this.#traffic.all;
  }

  async listen(address: string, accept: Acceptor): Promise<Listener> {
    await this.#sameUser?.requireUsable(this.#listenAddress ?? address);
    const { server, close } = this.#serve(accept);
    const bound = await listenOn(server, this.#listenAddress ?? address, this.#connections);
    this.#servers.add(server);
    return { address: bound, close };
  }

  /** Serves connections that another network's port has accepted. */
  adopt(accept: Acceptor): Pick<Listener, 'close'> & { take(socket: Socket): void } {
    const { server, close } = this.#serve(accept);
    this.#servers.add(server);
    // Node tracks a server's connections and their timeouts from this event on.
    server.emit('listening');
    return { take: (socket) => void server.emit('connection', socket), close };
  }

  #serve(accept: Acceptor): { server: Server; close: () => Promise<void> } {
    this.#dropExpired();
    const server = createUpgradeServer(this.#tls(), this.#web, this.#connections);
    containFaults(server, this.#logger);
    this.#sameUser?.guard(server);
    serveOrigins(server, this.#origins);
    server.prependListener('connection', () => this.#dropExpired());
    const sockets = new WebSocketServer({
      noServer: true,
      perMessageDeflate: false,
      maxPayload: this.#limits.frameBytesMax,
      clientTracking: false,
      autoPong: false,
      handleProtocols: (offered) => [...offered].find((name) => PROTOCOLS.has(name)) ?? false,
      verifyClient: ({ req }, done) => {
        const rejection = browserRejection(req, req.socket);
        done(rejection === undefined, 403, rejection, { 'Content-Type': 'text/plain' });
      },
    });
    const links = new Set<WsLink>();
    onUpgradeInTurn(server, (request, socket, head) => {
      sockets.handleUpgrade(request, socket, head, (webSocket) => {
        const link = this.#accept(containWith(webSocket, socket), request, accept);
        if (link === undefined) return;
        links.add(link);
        webSocket.once('close', () => links.delete(link));
      });
    });
    const closeServer = closerOf(server);
    return {
      server,
      close: () => {
        this.#servers.delete(server);
        for (const link of links) link.close(1001, 'listener closed');
        return closeServer();
      },
    };
  }

  dial(address: string, protocol: Protocol, handler: LinkHandler): Link {
    this.#dropExpired();
    const denial = this.#checkDial?.(address);
    if (denial !== undefined) return unusableLink(address, handler, denial);
    let webSocket: WebSocket;
    try {
      webSocket = this.#connect(this.#redirects?.get(address) ?? address, protocol);
    } catch (error) {
      // For an invalid address like 10.0.0.256:1, which may appear in a member list.
      if (error instanceof SyntaxError) return unusableLink(address, handler, error.message);
      throw error;
    }
    // A client's timeouts bound what it has unsent. On a new link it would send all that again.
    const limits = { ...this.#limits, ...(protocol === 'kv' && { bufferedBytesMax: Infinity }) };
    const link = this.#link(webSocket, address, protocol, limits);
    let socket: Socket | undefined;
    webSocket.once('upgrade', (response) => (socket = response.socket));
    const identity = this.#tls()?.identity;
    webSocket.once('open', () => {
      if (socket === undefined) return;
      if (identity !== undefined && socket instanceof TLSSocket) {
        this.#dialled.add({ link, handler, identity }, socket);
      }
      link.open(socket, handler);
    });
    this.#links.watch(link, webSocket, handler);
    return link;
  }

  /** Uses new certificates for new links, and closes those whose peer's CA was removed. */
  replaceIdentity(identity: ServerTls['identity']): void {
    assert(this.#security.kind === 'tls', 'only a network with TLS has certificates');
    this.#security = { ...this.#security, identity };
    this.#secureContext = undefined;
    this.#trustEndsMs = nextExpiryMs(identity.authority, Date.now());
    for (const server of this.#servers) replaceServerTls(server, identity);
    this.#dialled.replaceIdentity(identity);
  }

  /** Stops trusting expired CAs, for owners that load their certificates once, as libraries do. */
  #dropExpired(): void {
    const identity = this.#tls()?.identity;
    if (identity?.authority === undefined) return;
    const nowMs = Date.now();
    this.#trustEndsMs ??= nextExpiryMs(identity.authority, nowMs);
    if (nowMs <= this.#trustEndsMs) return;
    this.replaceIdentity({ ...identity, authority: withoutExpired(identity.authority, nowMs) });
  }

  #connect(address: string, protocol: Protocol): WebSocket {
    const scheme = this.#security.kind === 'plaintext' ? 'ws' : 'wss';
    const path = this.#socketPath;
    const host = path === undefined ? address : 'localhost';
    const beforeCheck = this.#tls()?.rules?.beforeCheck;
    const isHidden = scheme === 'wss' || isLoopback(address);
    return new WebSocket(`${scheme}://${host}/`, [SUBPROTOCOLS[protocol]], {
      ...(path !== undefined && { createConnection: () => connect({ path }) }),
      ...(beforeCheck && { createConnection: connectAfter(beforeCheck) }),
      perMessageDeflate: false,
      maxPayload: this.#limits.frameBytesMax,
      handshakeTimeout: this.#limits.handshakeTimeoutMs,
      finishRequest: (request) => {
        endUnlessConnected(request, this.#limits.connectTimeoutMs);
        const report = this.#tls()?.rules?.onDialFailed?.bind(undefined, address);
        if (report) request.once('socket', (socket) => onDialFailure(socket, report));
        const guard = this.#sameUser;
        if (guard === undefined) request.end();
        else sendIfAllowed(request, (socket) => guard.checkDialled(socket));
      },
      followRedirects: false,
      autoPong: false,
      ...(protocol !== 'kv' && isHidden && { generateMask: leaveUnmasked }),
      headers: {
        ...(this.#connections && { [PEER_HEADER]: '1' }),
        ...(this.#program !== undefined && { [PROGRAM_HEADER]: this.#program }),
      },
      // The types of ws misdescribe `checkServerIdentity`, which it passes on to Node.
      ...(this.#clientTls() as Omit<ConnectionOptions, 'checkServerIdentity'>),
    });
  }

  #tls(): ServerTls | undefined {
    return this.#security.kind === 'tls' ? this.#security : undefined;
  }

  #clientTls(): ConnectionOptions {
    if (this.#security.kind === 'plaintext') return {};
    const { identity, rules } = this.#security;
    const { certificate, key, authority } = identity;
    this.#secureContext ??= createSecureContext({
      cert: certificate,
      key,
      ...(authority !== undefined && { ca: trustAnchors(authority, Date.now()) }),
      minVersion: 'TLSv1.3',
      ciphers: rules?.ciphers,
    });
    return { secureContext: this.#secureContext, ...serverCheckOf(this.#security) };
  }

  #link(webSocket: WebSocket, address: string, protocol: Protocol, limits = this.#limits): WsLink {
    return new WsLink(webSocket, address, {
      limits,
      trafficOf: (link) => this.#traffic.of(protocol, link.peerNames, link.remoteAddress),
    });
  }

  #accept(webSocket: WebSocket, request: IncomingMessage, accept: Acceptor): WsLink | undefined {
    const { socket } = request;
    const protocol = PROTOCOLS.get(webSocket.protocol);
    const address = clientAddress(socket);
    const link = this.#link(webSocket, address, protocol ?? 'kv');
    link.program = /^[a-z]{1,20}$/.exec(String(request.headers[PROGRAM_HEADER] ?? ''))?.[0];
    link.open(socket, undefined);
    const isPeer = this.#isPeer(link, protocol !== 'kv' || PEER_HEADER in request.headers);
    const isAdmitted = this.#connections?.admitsLink(socket, isPeer) ?? true;
    const handler = protocol === undefined || !isAdmitted ? undefined : accept(link, protocol);
    if (handler === undefined) {
      webSocket.on('error', () => undefined);
      link.close(CLOSE.refused, isAdmitted ? 'refused' : 'too many connections');
      return undefined;
    }
    link.handle(handler);
    this.#links.watch(link, webSocket, handler);
    return link;
  }

  /** Whether a link uses the peers' share of descriptors. Without TLS, its own claim decides. */
  #isPeer({ peerNames }: WsLink, claimsSo: boolean): boolean {
    if (this.#side !== undefined) return this.#side === 'peer';
    const peerName = this.#security.kind === 'tls' ? this.#security.peerName : undefined;
    if (peerName === undefined) return claimsSo;
    return peerNames.some((name) => name.toLowerCase() === peerName);
  }
}
