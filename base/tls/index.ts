/** Which certificates a TLS endpoint trusts, on new and on open connections. */
export { certifiedNamesOf, type CertifiedNames } from './certified-names';
export { openSslSuitesOf } from './cipher-suites';
export { ClientTrust } from './client-trust';
export { onCertificateExpiry } from './connection-expiry';
export { nextExpiryMs, withoutExpired } from './expiry';
export { chainOf, leadsTo, peerChainOf, type PeerChain } from './peer-chain';
export { checkServerName, verifiedAs } from './server-name';
export { certificatesIn, trustAnchors } from './trust-anchors';
export { validityOf, type Validity } from './validity';
export { parseFromStream } from './http1-parsing';
