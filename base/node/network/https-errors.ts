/** Words network and certificate failures as Go does, so that users can search for them. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { HttpsError } from '../../ports/https-client';
import { formatAddress, type HostPort } from './address';
import { systemCode } from '../errors';

const CONNECT_ERRORS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
  EADDRNOTAVAIL: 'cannot assign requested address',
};

const UNKNOWN_AUTHORITY = 'certificate signed by unknown authority';
const EXPIRED = 'certificate has expired or is not yet valid';
const CERTIFICATE_ERRORS: Readonly<Record<string, string>> = {
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT: UNKNOWN_AUTHORITY,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNKNOWN_AUTHORITY,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNKNOWN_AUTHORITY,
  SELF_SIGNED_CERT_IN_CHAIN: UNKNOWN_AUTHORITY,
  CERT_SIGNATURE_FAILURE: UNKNOWN_AUTHORITY,
  CERT_HAS_EXPIRED: EXPIRED,
  CERT_NOT_YET_VALID: EXPIRED,
  INVALID_PURPOSE: 'certificate specifies an incompatible key usage',
};

const VERIFY_PREFIX = 'tls: failed to verify certificate: x509: ';

/** Converts an error of `node:https` on a connection to `peer`. */
export function transportError(error: unknown, peer: HostPort): HttpsError {
  if (error instanceof HttpsError) return error;
  return new HttpsError('transport', describe(error, peer), { cause: error });
}

/** Whether the handshake failed because the server's certificate was not trusted. */
export function isCertificateError(error: unknown): boolean {
  return Object.hasOwn(CERTIFICATE_ERRORS, systemCode(error) ?? '');
}

function describe(error: unknown, peer: HostPort): string {
  const code = systemCode(error) ?? '';
  const message = Error.isError(error) ? error.message : String(error);
  const address = formatAddress(peer);
  const connectError = CONNECT_ERRORS[code];
  if (connectError !== undefined) return `dial tcp ${address}: connect: ${connectError}`;
  const certificateError = CERTIFICATE_ERRORS[code];
  if (certificateError !== undefined) return VERIFY_PREFIX + certificateError;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') {
    return `dial tcp: lookup ${peer.host}: no such host`;
  }
  if (code === 'EPIPE') return `write tcp ${address}: write: broken pipe`;
  if (code === 'ECONNRESET') {
    // Node uses this code for an orderly close too.
    if (message.includes(code)) return `read tcp ${address}: read: connection reset by peer`;
    return message === 'aborted' ? 'unexpected EOF' : 'EOF';
  }
  if (code.startsWith('HPE_')) {
    return `net/http: HTTP/1.x transport connection broken: malformed HTTP response (${message})`;
  }
  return /wrong version number|packet length too long/.test(message)
    ? 'http: server gave HTTP response to HTTPS client'
    : message;
}

/** Checks a DER certificate against a name. Unlike Node, Go never accepts the Common Name. */
export function serverNameError(der: Uint8Array, name: string): HttpsError | undefined {
  const certificate = new X509Certificate(der);
  const problem = isIP(name) === 0 ? hostProblem(certificate, name) : ipProblem(certificate, name);
  return problem === undefined ? undefined : new HttpsError('transport', VERIFY_PREFIX + problem);
}

function hostProblem(certificate: X509Certificate, host: string): string | undefined {
  const options = { subject: 'never', partialWildcards: false } as const;
  if (certificate.checkHost(host.replace(/\.$/, ''), options) !== undefined) return undefined;
  if (certificate.subjectAltName === undefined && certificate.checkHost(host) !== undefined) {
    return 'certificate relies on legacy Common Name field, use SANs instead';
  }
  const names = alternativeNames(certificate, 'DNS:');
  return names === ''
    ? `certificate is not valid for any names, but wanted to match ${host}`
    : `certificate is valid for ${names}, not ${host}`;
}

function ipProblem(certificate: X509Certificate, ip: string): string | undefined {
  if (certificate.checkIP(ip) !== undefined) return undefined;
  const addresses = alternativeNames(certificate, 'IP Address:');
  return addresses === ''
    ? `cannot validate certificate for ${ip} because it doesn't contain any IP SANs`
    : `certificate is valid for ${addresses}, not ${ip}`;
}

function alternativeNames(certificate: X509Certificate, prefix: string): string {
  return (certificate.subjectAltName ?? '')
    .split(', ')
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length))
    .join(', ');
}
