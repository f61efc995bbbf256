/** The CAs of the operating system, from where Go reads them on Linux. Node.js has its own list. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { certificatesIn } from '../tls';

const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const DIRECTORIES = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
/** Finds the certificates in PEM text. */
export const CERTIFICATE_BLOCK = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** As PEM, with those of `NODE_EXTRA_CA_CERTS`. Node's list stands in where the system has none. */
export function systemAuthorities(environment: NodeJS.ProcessEnv): string {
  const { SSL_CERT_FILE = '', SSL_CERT_DIR = '', NODE_EXTRA_CA_CERTS = '' } = environment;
  const bundle = SSL_CERT_FILE === '' ? (BUNDLES.find(existsSync) ?? '') : SSL_CERT_FILE;
  const directories = SSL_CERT_DIR === '' ? DIRECTORIES : SSL_CERT_DIR.split(':');
  const found = [bundle, ...directories.flatMap(filesIn)].flatMap(blocksIn);
  const isMissing = found.length === 0 && SSL_CERT_FILE + SSL_CERT_DIR === '';
  const blocks = [...(isMissing ? rootCertificates : found), ...blocksIn(NODE_EXTRA_CA_CERTS)];
  // Never empty, for which Node would trust its own list.
  return `${certificatesIn([...new Set(blocks)].join('\n')).join('')}\n`;
}

function filesIn(directory: string): readonly string[] {
  return unlessUnreadable(() => readdirSync(directory).map((name) => join(directory, name)));
}

function blocksIn(file: string): readonly string[] {
  return unlessUnreadable(() => readFileSync(file, 'latin1').match(CERTIFICATE_BLOCK) ?? []);
}

function unlessUnreadable(read: () => readonly string[]): readonly string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
