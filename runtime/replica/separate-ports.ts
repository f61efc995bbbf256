/** Listens on separate ports for peers, clients and metrics, each side with its own TLS. */
import { hasCode } from '../../base/error';
import { CommandError, describeFailure } from '../../base/failure';
import {
  isLoopback,
  WsNetwork,
  type ConnectionLimit,
  type TlsRules,
  type Traffic,
  type WebHandler,
  type WsNetworkOptions,
} from '../../base/node';
import type { SameUserOptions } from '../../base/node/network/same-user/same-user-guard';
import type { Acceptor, Link, Listener, Network } from '../../base/ports/network';
import { certificatesIn } from '../../base/tls';
import type { CertificateRule, LinkOrigin } from '../../store/wire';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import { systemAuthorities } from '../../base/node/certificates/system-authorities';
import type { ServiceContext } from '../service';
import { clientPortRule } from './certificate-rule';
import type { MemberNetwork, StartListener } from './member-network';
import { PeerDialler } from './peer-dialler';
import { checkPeerSource, ReloadedTls } from './port-tls';
import { formatUrl, parseClientUrl, parseUrl, type PortUrl } from '../../setup/settings/port-url';
import { hasCertifiedClients, type PortTls, type ReplicaPorts } from './ports';
import { rejectionLog } from './rejection-log';

const DIAL_FAILED = 'the TLS handshake with a peer failed';
const PEER_TLS_REMEDY = 'give the peers https URLs and certificates';

interface Port extends PortUrl {
  readonly side: 'peer' | 'client';
  readonly network: WsNetwork;
  /** A TLS port that does not listen: the plaintext port at its address hands it connections. */
  readonly isAdopted?: boolean;
}

type Served = Pick<WsNetworkOptions, 'web' | 'connections' | 'side' | 'origins' | 'logger'> & {
  /** Keeps other local users from a plaintext port (N14). */
  readonly sameUser?: SameUserOptions | undefined;
};

interface Parts extends Pick<ServiceContext, 'clock' | 'logger'> {
  readonly certificates: CertificateLoader;
  /** `connections`, `peerWeb` and `clusterId` are absent before a member's first start. */
  readonly connections?: ConnectionLimit;
  readonly web?: WebHandler;
  readonly peerWeb?: WebHandler;
  readonly clusterId?: string;
  /** This member's address in the member table, as far as it is known. */
  readonly ownAddress?: string | undefined;
}

interface DialOptions {
  /** For a command that sends no secret, and that root may run for another user's member. */
  readonly dialsAnyUser?: boolean;
}

/** The network of a member with {@link ReplicaPorts}. It loads and checks the files at once. */
export class SeparatePorts implements MemberNetwork {
  readonly network: Network;
  readonly holderOf: CertificateRule;
  readonly isPeerCaShared: boolean;
  /** The client ports come first, because the response to a peer's handshake has their URLs. */
  readonly #ports: readonly Port[];
  readonly #dialler: PeerDialler;
  readonly #dialling: readonly WsNetwork[];
  readonly #metrics: readonly PortUrl[];
  readonly #pageOrigins: Served['origins'];
  readonly #clientTls: ReloadedTls | undefined;
  readonly #advertised: readonly string[];
  readonly #demandsPeerCertificate: boolean;
  readonly #origins = new WeakMap<Link, LinkOrigin>();
  /** By address, the TLS halves of client ports that serve both schemes, as etcd's can. */
  readonly #adopted = new Map<string, ReturnType<WsNetwork['adopt']>>();
  #bound: readonly string[] = [];

  constructor(
    { peer, client, metricsUrls = [] }: ReplicaPorts,
    parts: Parts,
    dial: DialOptions = {},
  ) {
    this.holderOf = clientPortRule(parts.clusterId ?? '', client.tls);
    const parse = (url: string): PortUrl => parseClientUrl(url, 'A member');
    const peers = peer.listenUrls.map((url) => parseUrl(url, 'A member'));
    const clients = client.listenUrls.map(parse);
    this.#demandsPeerCertificate = peer.tls?.ca !== undefined || peer.tls?.clientCertAuth === true;
    this.#metrics = metricsUrls.map(parse);
    this.#pageOrigins = client.origins;
    this.#advertised = (client.advertiseUrls ?? []).map(parse).map(formatUrl);
    const source = peer.skipClientSanVerification === true ? {} : { checkSource: checkPeerSource };
    const peerTls = loadTls('peer', peers, peer.tls, { ...parts, rules: source });
    this.#clientTls = loadTls('client', [...clients, ...this.#metrics], client.tls, parts);
    // Only for a member that serves, so that a join does not say it twice.
    const intruder = parts.peerWeb && intruderOf(peer.tls, peerTls, this.#clientTls);
    this.isPeerCaShared = intruder !== undefined;
    if (intruder !== undefined) {
      parts.logger.warn(
        `${intruder} can act as a member while authentication is off: set ` +
          '--peer-cert-allowed-cn or --peer-cert-allowed-hostname',
      );
    }
    const { connections, web, peerWeb, logger } = parts;
    const peerPorts = peers.map((url) => {
      const served = { connections, logger, ...(peerWeb && { web: peerWeb }) };
      const isOptional = !hasCertifiedClients(client);
      const guard = { remedy: PEER_TLS_REMEDY, logger, isOptional };
      const sameUser = isLoopback(url.address) ? guard : undefined;
      return portOf('peer', url, peerTls, { ...served, sameUser });
    });
    if (peers.length === 0 || clients.length === 0) {
      throw new CommandError('A member needs at least one peer URL and one client URL.');
    }
    const clientPorts = clients.map((url) => {
      const isShared = hasTwin(url, clients);
      const own = web && isShared ? this.#withTls(web, url.address) : web;
      const port = portOf('client', url, this.#clientTls, {
        connections,
        logger,
        origins: client.origins,
        ...(own && { web: own }),
      });
      return { ...port, isAdopted: isShared && url.scheme === 'https' };
    });
    this.#ports = [...clientPorts, ...peerPorts];
    const networks = {
      http: plainDialler(parts, dial),
      https: peerTls ? networkOf(peerTls, 'dialIdentity') : secureDialler(peer.tls, parts),
    };
    this.#dialling = Object.values(networks);
    const { ownAddress } = parts;
    this.#dialler = new PeerDialler({
      networks,
      listening: peers,
      firstUrls: peer.firstUrls,
      ownAddress,
    });
    this.network = {
      listen: (_address, accept) => this.#listen(accept),
      dial: (address, protocol, handler) => this.#dialler.dial(address, protocol, handler),
    };
  }

  get scheme(): PortUrl['scheme'] {
    return this.#dialler.scheme;
  }

  readonly peerUrlsOf = (address: string): readonly string[] => this.#dialler.urlsOf(address);

  readonly setOwnAddress = (address: string): void => void (this.#dialler.ownAddress = address);

  readonly originOf = (link: Link): LinkOrigin => this.#origins.get(link) as LinkOrigin;

  readonly clientUrls = (): readonly string[] =>
    this.#advertised.length > 0 ? this.#advertised : this.#bound;

  readonly traffic = (): readonly Traffic[] => [
    ...this.#dialling.flatMap((network) => network.traffic),
    ...this.#ports.flatMap(({ network }) => network.traffic),
  ];

  async serveMetrics(start: StartListener): Promise<readonly string[]> {
    const addresses: string[] = [];
    for (const { scheme, address } of this.#metrics) {
      const tls = scheme === 'https' ? this.#clientTls : undefined;
      const listener = await this.#bind(address, (at) => start(at, tls, this.#pageOrigins)).catch(
        rejectUnusable,
      );
      tls?.onReload(() => listener.replaceIdentity(tls.identity));
      addresses.push(listener.address);
    }
    return addresses;
  }

  /** As in Go, either wildcard covers IPv4 and IPv6, or IPv4 alone on a host without IPv6. */
  #bind<T>(address: string, listen: (address: string) => Promise<T>): Promise<T> {
    const [, host, port] = /^(0\.0\.0\.0|\[::]):(\d+)$/.exec(address) ?? [];
    const isListed = (url: PortUrl): boolean => url.address.endsWith(`]:${port}`);
    // An IPv6 address that is listed with the same port could not be bound too.
    const isIpv4 = host === '0.0.0.0' && [...this.#ports, ...this.#metrics].some(isListed);
    if (host === undefined || isIpv4) return listen(address);
    return listen(`[::]:${port}`).catch((error: unknown) => {
      if (host === '[::]' && hasCode(error, 'NETWORK_ADDRESS_IN_USE')) throw error;
      return listen(`0.0.0.0:${port}`);
    });
  }

  #withTls(web: WebHandler, address: string): WebHandler {
    return {
      onHttp2: web.onHttp2?.bind(web),
      onRequest: web.onRequest.bind(web),
      onTls: (socket) =>
        (this.#adopted.get(address) ?? { take: () => socket.destroy() }).take(socket),
    };
  }

  async #listen(accept: Acceptor): Promise<Listener> {
    const listeners: Listener[] = [];
    const close = async (): Promise<void> => {
      await Promise.all(listeners.map((listener) => listener.close()));
    };
    const bound = { peer: [] as PortUrl[], client: [] as PortUrl[] };
    try {
      for (const { side, scheme, address, network, isAdopted } of this.#ports) {
        const origin = { mayBePeer: side === 'peer', mayBeClient: side === 'client', scheme };
        const isCertifiedPeer = scheme === 'https' && this.#demandsPeerCertificate;
        const asPeer = { ...origin, isCertifiedPeer, isPeerCaShared: this.isPeerCaShared };
        const acceptHere: Acceptor = (link, protocol) => {
          const holder = this.holderOf({ commonName: link.commonName, dnsNames: link.peerNames });
          this.#origins.set(link, origin.mayBeClient ? { ...origin, holder } : asPeer);
          return accept(link, protocol);
        };
        const adopted = isAdopted === true ? network.adopt(acceptHere) : undefined;
        if (adopted) this.#adopted.set(address, adopted);
        const listener = adopted
          ? { ...adopted, address }
          : await this.#bind(address, (at) => network.listen(at, acceptHere));
        listeners.push(listener);
        bound[side].push({ scheme, address: listener.address });
        this.#bound = bound.client.map(formatUrl);
      }
    } catch (error) {
      await close();
      rejectUnusable(error);
    }
    return { address: bound.peer[0]?.address ?? '', close };
  }
}

/** Describes who besides the members would pass the peer certificate check. */
function intruderOf(given?: PortTls, peer?: ReloadedTls, client?: ReloadedTls): string | undefined {
  if (given === undefined || peer?.identity.authority === undefined) return undefined;
  const { ca, dialWith, allowedCommonNames = [], allowedHostnames = [] } = given;
  if (allowedCommonNames.length + allowedHostnames.length > 0) return undefined;
  if (ca === undefined) return "peers are verified by the system's CAs, so any of their customers";
  const [peers = [], clients = []] = [peer, client].map((tls) =>
    certificatesIn(tls?.identity.authority ?? '').map(({ fingerprint256 }) => fingerprint256),
  );
  if (!peers.some((each) => clients.includes(each))) return undefined;
  const who = dialWith ? 'any client' : 'a client whose certificate permits server use';
  return `peers and clients have the same CA, so ${who}`;
}

/** Whether the address is also listed with the other scheme. Port 0 is a new port each time. */
function hasTwin({ scheme, address }: PortUrl, urls: readonly PortUrl[]): boolean {
  return (
    !address.endsWith(':0') && urls.some((it) => it.address === address && it.scheme !== scheme)
  );
}

function portOf(
  side: Port['side'],
  url: PortUrl,
  tls: ReloadedTls | undefined,
  served: Served,
): Port {
  const secure = url.scheme === 'https' ? tls : undefined;
  const network = networkOf(secure, 'identity', { ...served, side });
  return { ...url, side, network };
}

function networkOf(
  tls: ReloadedTls | undefined,
  use: 'identity' | 'dialIdentity',
  { sameUser, ...served }: Served = {},
): WsNetwork {
  const network = new WsNetwork({
    ...served,
    security: tls
      ? { kind: 'tls', identity: tls[use], rules: tls.rules }
      : { kind: 'plaintext', sameUser },
  });
  tls?.onReload(() => network.replaceIdentity(tls[use]));
  return network;
}

/**
 * Another local user may listen at a stopped peer's address (N14). The check does not depend on
 * the clients' credentials, because `auth enable` would then cut the links of a running cluster.
 */
function plainDialler({ logger }: Parts, { dialsAnyUser }: DialOptions): WsNetwork {
  const sameUser = { remedy: PEER_TLS_REMEDY, logger, dialsOtherHosts: true };
  return networkOf(undefined, 'dialIdentity', dialsAnyUser === true ? {} : { sameUser });
}

/** For a member that listens without TLS. Its peers may turn TLS on before it does. */
function secureDialler(tls: PortTls | undefined, parts: Parts): WsNetwork {
  const { logger } = parts;
  if (tls === undefined) {
    const onDialFailed = rejectionLog(DIAL_FAILED, parts);
    // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
    const parse = systemAuthorities(process.env);
    let authority: string | undefined;
    // Parsing the system's CAs takes long, and most members never dial with them.
    const identity = {
      get authority(): string {
        return (authority ??= parse());
      },
    };
    return new WsNetwork({ security: { kind: 'tls', identity, rules: { onDialFailed } } });
  }
  try {
    return networkOf(
      loadTls('peer', [{ scheme: 'https', address: '' }], tls, parts),
      'dialIdentity',
    );
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    logger.warn('peers with an https URL cannot be dialled', { error: error.message });
    return new WsNetwork({ security: { kind: 'plaintext' }, checkDial: () => error.message });
  }
}

function loadTls(
  side: Port['side'],
  urls: readonly PortUrl[],
  tls: PortTls | undefined,
  { certificates, clock, logger, rules }: Parts & { readonly rules?: TlsRules },
): ReloadedTls | undefined {
  const secure = urls.find(({ scheme }) => scheme === 'https');
  if (secure === undefined) return undefined;
  if (tls === undefined) {
    throw new CommandError(`${formatUrl(secure)} requires a ${side} certificate and key.`);
  }
  const onRejected = rejectionLog(`rejected a connection to a ${side} port`, { clock, logger });
  const onDialFailed = rejectionLog(DIAL_FAILED, { clock, logger });
  return new ReloadedTls(
    side,
    tls,
    { certificates, clock },
    { ...rules, onRejected, onDialFailed },
  );
}

function rejectUnusable(error: unknown): never {
  const codes = ['NETWORK_ADDRESS_IN_USE', 'NETWORK_ADDRESS_UNUSABLE'];
  if (!codes.some((code) => hasCode(error, code))) throw error;
  throw new CommandError(`${describeFailure(error)}.`);
}
