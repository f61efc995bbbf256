/** A member's network, and its default form: one port for peers and clients. */
import type { FaultLogger } from '../../base/http/contain-faults';
import {
  WsNetwork,
  type ConnectionLimit,
  type HttpListener,
  type ServerTls,
  type TlsIdentity,
  type Traffic,
  type WebHandler,
} from '../../base/node';
import type { SameUserOptions } from '../../base/node/network/same-user/same-user-guard';
import type { Network } from '../../base/ports/network';
import type { ReplicaConfig } from '../../store/replica';
import { ANY_ORIGIN, sharedTlsOrigin, type CertificateRule, type OriginOf } from '../../store/wire';
import type { CertificateLoader } from '../../setup/pki/certificate-reloader';
import { peerNameOf, type CertificatePaths } from '../../setup/pki/pki';
import type { Origins } from '../../base/http/browser-guard';
import { SHARED_PORT_RULE } from './certificate-rule';

/** Starts a listener for health and metrics. */
export type StartListener = (
  address: string,
  tls?: ServerTls,
  origins?: Origins,
) => Promise<HttpListener>;

/** Listens on all ports of a member, and dials its peers. */
export interface MemberNetwork {
  readonly network: Network;
  /** The scheme of peer URLs. */
  readonly scheme: 'http' | 'https';
  /** The URLs that an address of the member table stands for; absent with one port. */
  readonly peerUrlsOf?: (address: string) => readonly string[];
  /** Takes this member's address in that table. */
  readonly setOwnAddress?: (address: string) => void;
  readonly originOf: OriginOf;
  /** Whether others than the members can get a certificate that the peer ports accept. */
  readonly isPeerCaShared?: boolean;
  /** Absent without TLS. */
  readonly holderOf?: CertificateRule;
  /** What it advertises to clients, once it listens; absent with one port. */
  readonly clientUrls?: () => readonly string[];
  readonly traffic: () => readonly Traffic[];
  /** Starts a listener for each metrics URL, and returns their addresses. */
  serveMetrics?(start: StartListener): Promise<readonly string[]>;
}

/** The settings of a port that peers and clients share. */
export interface SharedPort {
  readonly config: Pick<ReplicaConfig, 'clusterId' | 'name'>;
  readonly tls: { readonly pair: CertificatePaths; readonly authority: string } | undefined;
  readonly redirects?: ReadonlyMap<string, string> | undefined;
  readonly listenAddress: string | undefined;
  readonly isCertificateOptional?: boolean | undefined;
  readonly sameUser?: SameUserOptions | undefined;
  /** `web` and `connections` are absent while a member has no identity. */
  readonly web?: WebHandler;
  readonly connections?: ConnectionLimit;
  readonly logger?: FaultLogger;
}

/** With TLS, only a certificate with the cluster's peer name may act as a peer. */
export function sharedPort(port: SharedPort, certificates: CertificateLoader): MemberNetwork {
  const { config, tls, redirects, isCertificateOptional, sameUser, ...listener } = port;
  if (tls === undefined) {
    const network = new WsNetwork({ ...listener, security: { kind: 'plaintext', sameUser } });
    return { network, scheme: 'http', originOf: () => ANY_ORIGIN, traffic: () => network.traffic };
  }
  const peerName = peerNameOf(config.clusterId);
  const identity: TlsIdentity = certificates.load(
    {
      files: { ...tls.pair, authority: tls.authority },
      names: [config.name, peerName],
      usages: ['server', 'client'],
      hasSharedCa: true,
    },
    (renewed) => network.replaceIdentity(renewed),
  );
  const rules = isCertificateOptional === true ? { isCertificateOptional } : undefined;
  const security = { kind: 'tls', identity, peerName, rules } as const;
  const network = new WsNetwork({ ...listener, security, redirects });
  return {
    network,
    scheme: 'https',
    holderOf: SHARED_PORT_RULE,
    originOf: (link) => sharedTlsOrigin(link, peerName, SHARED_PORT_RULE),
    traffic: () => network.traffic,
  };
}
