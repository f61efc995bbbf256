/** The TLS of a replica's servers: which clients they admit, and how their certificates change. */
import { constants, X509Certificate } from 'node:crypto';
import type { RequestListener, Server } from 'node:http';
import * as https from 'node:https';
import type { TLSSocket } from 'node:tls';
import { failConnection } from '../../http/contain-faults';
import { ClientTrust, parseFromStream, peerChainOf, trustAnchors } from '../../tls';
import { plainIp } from './address';
import { onHandshakeFailure } from './handshake-failure';

/** A process's certificate, key and trusted CAs; all PEM. */
export interface TlsIdentity {
  readonly certificate: string;
  readonly key: string;
  /** Trusted CAs. The peer must present a certificate signed by one of them. */
  readonly authority: string;
}

/** Departures from the default, which is TLS 1.3 and any certificate from a trusted CA. */
export interface TlsRules {
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3';
  /** In OpenSSL's syntax. */
  readonly ciphers?: string;
  /** Dials accept any certificate, so links are encrypted but not authenticated. */
  readonly isServerUnverified?: boolean;
  /** As in Go, a dialled host must be among the certificate's alternative names. */
  readonly ignoresCommonName?: boolean;
  /** Resumes no sessions, which lack the issuers that a client sent. */
  readonly needsWholeChain?: boolean;
  /** Admits clients without a certificate. One that is presented must still be valid. */
  readonly isCertificateOptional?: boolean | undefined;
  /** Reads what `checkCertificate` needs. Each dial and each client waits for it. Never rejects. */
  readonly beforeCheck?: (() => Promise<void>) | undefined;
  /** Why the other end's verified certificate is not allowed, if so. Applies to dials too. */
  readonly checkCertificate?: (
    certificate: X509Certificate,
    issuers: readonly X509Certificate[],
  ) => string | undefined;
  /** Why a verified certificate may not connect from an IP address, if so. Never rejects. */
  readonly checkSource?: (certificate: X509Certificate, ip: string) => Promise<string | undefined>;
  /** Called when a client's handshake fails, or one of these rules rejects it. */
  readonly onRejected?: (ip: string, reason: string) => void;
  /** Called when the handshake with a dialled server fails. */
  readonly onDialFailed?: (address: string, reason: string) => void;
}

/** A server without `authority` asks for no client certificate. */
export interface ServerTls {
  readonly identity: Partial<TlsIdentity>;
  readonly rules?: TlsRules | undefined;
}

/** An HTTPS server before it listens. */
interface TlsServerOptions extends https.ServerOptions {
  /** Replaces the server's `secureConnection` listeners, which then see only admitted clients. */
  readonly route?: (server: Server) => void;
}

const replacers = new WeakMap<Server, (identity: Partial<TlsIdentity>) => void>();

/** Creates an HTTPS server whose certificates {@link replaceServerTls} can replace. */
export function createTlsServer(
  { identity, rules }: ServerTls,
  answer: RequestListener,
  { route, ...options }: TlsServerOptions,
): Server {
  const server = https.createServer({ ...secureOptions(identity, rules), ...options }, answer);
  parseFromStream(server);
  route?.(server);
  if (rules?.onRejected) onHandshakeFailure(server, rules.onRejected);
  const { authority } = identity;
  if (authority !== undefined && rules !== undefined) admitBy(server, rules);
  const trust = authority === undefined ? undefined : new ClientTrust(server, authority);
  replacers.set(server, (renewed) => {
    server.setSecureContext(secureOptions(renewed, rules));
    trust?.replaceAuthority(renewed.authority ?? '', Date.now());
  });
  return server;
}

/** Gives a TLS server new certificates, and disconnects clients whose CA was removed. */
export function replaceServerTls(server: Server, identity: Partial<TlsIdentity>): void {
  replacers.get(server)?.(identity);
}

function secureOptions(
  { certificate, key, authority }: Partial<TlsIdentity>,
  { minVersion = 'TLSv1.3', ciphers, isCertificateOptional, needsWholeChain }: TlsRules = {},
): https.ServerOptions {
  return {
    cert: certificate,
    key,
    ...(authority !== undefined && { ca: trustAnchors(authority, Date.now()) }),
    requestCert: authority !== undefined,
    rejectUnauthorized: isCertificateOptional !== true,
    minVersion,
    ciphers,
    // Node verifies only the first handshake, and TLS 1.2 could bring another certificate later.
    secureOptions:
      constants.SSL_OP_NO_RENEGOTIATION | (needsWholeChain ? constants.SSL_OP_NO_TICKET : 0),
  };
}

function admitBy(server: Server, rules: TlsRules): void {
  const serve = server.listeners('secureConnection') as ((socket: TLSSocket) => void)[];
  server.removeAllListeners('secureConnection');
  server.on('secureConnection', (socket: TLSSocket) => {
    const ip = plainIp(socket.remoteAddress);
    socket.on('error', () => socket.destroy());
    rejectionOf(socket, ip, rules)
      .then((reason) => {
        if (reason !== undefined) {
          rules.onRejected?.(ip, reason);
          socket.destroy();
        }
        if (!socket.destroyed) for (const each of serve) each.call(server, socket);
      })
      .catch((error: unknown) => failConnection(socket, error));
  });
}

async function rejectionOf(
  socket: TLSSocket,
  ip: string,
  rules: TlsRules,
): Promise<string | undefined> {
  const [leaf, ...issuers] = peerChainOf(socket).map((der) => new X509Certificate(der));
  if (leaf === undefined) return rules.isCertificateOptional ? undefined : 'no certificate';
  if (!socket.authorized) return String(socket.authorizationError);
  if (rules.beforeCheck !== undefined) await rules.beforeCheck();
  return rules.checkCertificate?.(leaf, issuers) ?? (await rules.checkSource?.(leaf, ip));
}
