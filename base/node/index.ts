/**
 * Node adapters for clock, randomness, disk, sockets and certificates. Only the top layer imports
 * them.
 */
export { formatAddress, isLoopback, listenError, parseAddress, type HostPort } from './address';
export { readApiFile } from './api-files';
export { certificateIssuer } from './certificate-issuer';
export { isCertificate, requestedOrganizations } from './certificate-reader';
export {
  certificateEndMs,
  certificateFault,
  createAuthority,
  issueCertificate,
  renewAuthority,
  type CertificateRequest,
  type CertifiedKey,
} from './certificates';
export { ciphers } from './ciphers';
export { ConnectionLimit } from './connection-limit';
export { systemCode } from './errors';
export { HeldDirectory } from './held-directory';
export { servePage, startHttpListener, type HttpListener, type WebHandler } from './http-listener';
export { http2Client, type Http2ClientTls } from './http2-client';
export { NodeHttpsClient } from './https-client';
export { LineWriter } from './line-writer';
export { lockDirectory, lockName } from './directory-lock';
export { openFilesLimit } from './open-files-limit';
export { RealClock } from './real-clock';
export { realCredentials } from './real-credentials';
export { RealDisk } from './real-disk';
export { systemRandom } from './real-random';
export { createSigningKey, publicKeyOf } from './signing-key';
export { droppedLine, LOG_LEVELS, StderrLogger } from './stderr-logger';
export type { ServerTls, TlsIdentity, TlsRules } from './https-server';
export { type Traffic } from './traffic';
export { socketPathOf } from './unix-socket';
export { acceptWebSocket } from './ws-messages';
export { WsNetwork, type WsNetworkOptions } from './ws-network';
