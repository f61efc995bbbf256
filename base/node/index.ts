/**
 * Node adapters for clock, randomness, disk, sockets and certificates. Only the top layer imports
 * them.
 */
export {
  formatAddress,
  isLoopback,
  listenError,
  parseAddress,
  type HostPort,
} from './network/address';
export { readApiFile } from './api-files';
export { certificateIssuer } from './certificates/certificate-issuer';
export { isCertificate, requestedOrganizations } from './certificates/certificate-reader';
export {
  certificateEndMs,
  certificateFault,
  createAuthority,
  issueCertificate,
  renewAuthority,
  type CertificateRequest,
  type CertifiedKey,
} from './certificates/certificates';
export { ciphers } from './crypto/ciphers';
export { ConnectionLimit } from './network/connection-limit';
export { systemCode } from './errors';
export { HeldDirectory } from './disk/held-directory';
export {
  servePage,
  startHttpListener,
  type HttpListener,
  type WebHandler,
} from './network/http-listener';
export { http2Client, type Http2ClientTls } from './network/http2-client';
export { NodeHttpsClient } from './network/https-client';
export { LineWriter } from './log/line-writer';
export { lockDirectory, lockName } from './disk/directory-lock';
export { openFilesLimit } from './process/open-files-limit';
export { RealClock } from './real-clock';
export { realCredentials } from './crypto/real-credentials';
export { RealDisk } from './disk/real-disk';
export { systemRandom } from './crypto/real-random';
export { createSigningKey, publicKeyOf } from './crypto/signing-key';
export { droppedLine, LOG_LEVELS, StderrLogger } from './log/stderr-logger';
export type { ServerTls, TlsIdentity, TlsRules } from './network/https-server';
export { type Traffic } from './network/traffic';
export { socketPathOf } from './network/unix-socket';
export { acceptWebSocket } from './network/ws-messages';
export { WsNetwork, type WsNetworkOptions } from './network/ws-network';
