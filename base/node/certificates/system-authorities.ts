/** The CAs of the operating system, from where Go reads them on Linux. Node.js has its own list. */
import { readdirSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { certificatesIn } from '../../tls';

const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const DIRECTORIES = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
/** Finds the certificates in PEM text. */
export const CERTIFICATE_BLOCK = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/**
 * Reads the files now, and returns a function that gives them as PEM, because parsing takes long.
 * It adds those of `NODE_EXTRA_CA_CERTS`. Node's list stands in where the system has none.
 */
export function systemAuthorities(environment: NodeJS.ProcessEnv): () => string {
  const steps = findAuthorities(environment);
  for (let step = steps.next(); ;) {
    if (step.done === true) return step.value;
    const { path, isDirectory } = step.value;
    try {
      // eslint-disable-next-line keelson/no-blocking-file-call -- the rule covers this function too
      step = steps.next(isDirectory ? readdirSync(path) : [readFileSync(path, 'latin1')]);
    } catch {
      step = steps.next([]);
    }
  }
}

/** Like {@link systemAuthorities}, for a process that serves. */
export async function readSystemAuthorities(environment: NodeJS.ProcessEnv): Promise<string> {
  const steps = findAuthorities(environment);
  for (let step = steps.next(); ;) {
    if (step.done === true) return step.value();
    const { path, isDirectory } = step.value;
    const reading = isDirectory ? readdir(path) : readFile(path, 'latin1').then((text) => [text]);
    step = steps.next(await reading.catch(() => []));
  }
}

/** Yields what to read. It gets a directory's names, a file's text, or nothing if unreadable. */
function* findAuthorities(
  environment: NodeJS.ProcessEnv,
): Generator<{ path: string; isDirectory: boolean }, () => string, readonly string[]> {
  const { SSL_CERT_FILE = '', SSL_CERT_DIR = '', NODE_EXTRA_CA_CERTS = '' } = environment;
  const texts: string[] = [];
  for (const path of SSL_CERT_FILE === '' ? BUNDLES : [SSL_CERT_FILE]) {
    if (texts.length === 0) texts.push(...(yield { path, isDirectory: false }));
  }
  for (const path of SSL_CERT_DIR === '' ? DIRECTORIES : SSL_CERT_DIR.split(':')) {
    for (const name of yield { path, isDirectory: true }) {
      texts.push(...(yield { path: join(path, name), isDirectory: false }));
    }
  }
  const extra = yield { path: NODE_EXTRA_CA_CERTS, isDirectory: false };
  return () => {
    const found = texts.flatMap(blocksIn);
    const isMissing = found.length === 0 && SSL_CERT_FILE + SSL_CERT_DIR === '';
    const blocks = [...(isMissing ? rootCertificates : found), ...extra.flatMap(blocksIn)];
    // Never empty, for which Node would trust its own list.
    return `${certificatesIn([...new Set(blocks)].join('\n')).join('')}\n`;
  };
}

function blocksIn(text: string): readonly string[] {
  return text.match(CERTIFICATE_BLOCK) ?? [];
}
