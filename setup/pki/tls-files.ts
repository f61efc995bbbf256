/** Reads and validates the PEM files of one TLS endpoint. Every error names its file. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';
import { CommandError } from '../../base/failure';
import { readSideFile } from '../../base/node/disk/side-files';
import { readPem, unreadablePem } from './pki';

/** A certificate with its chain, its key, and the trusted CAs: as paths, or as PEM. */
export interface TlsSet {
  readonly certificate?: string;
  readonly key?: string;
  readonly authority?: string;
}

/** An endpoint's files, and what the other side will expect of its certificate. */
export interface TlsSource<Files extends TlsSet = TlsSet> {
  readonly files: Files;
  readonly usages: readonly (keyof typeof USAGE_OIDS)[];
  /** Host names and IP addresses. */
  readonly names?: readonly string[];
  /** Client and server both trust `authority`, so it must have issued the certificate. */
  readonly hasSharedCa?: boolean;
  /** OpenSSL's list, which may also lower the size that a key must have. */
  readonly ciphers?: string;
  /** Finds more problems in the certificate and those of its issuers that are not trusted CAs. */
  readonly check?: (chain: readonly X509Certificate[]) => Iterable<string>;
}

/** The extended key usages. */
export const USAGE_OIDS = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;

/** Returns the contents of the files under the same keys. */
export function readTlsFiles<Files extends TlsSet>(files: Files): Files {
  const paths = Object.entries(files) as [string, string][];
  // eslint-disable-next-line keelson/no-blocking-file-call -- the rule covers this function too
  return Object.fromEntries(paths.map(([name, path]) => [name, readPem(path)])) as TlsSet as Files;
}

/** Like {@link readTlsFiles}, for a process that serves. */
export async function rereadTlsFiles<Files extends TlsSet>(files: Files): Promise<Files> {
  const pem: Record<string, string> = {};
  for (const [name, path] of Object.entries(files) as [string, string][]) {
    pem[name] = await readSideFile(path).then(String, (error: unknown) => {
      throw unreadablePem(path, error);
    });
  }
  return pem as TlsSet as Files;
}

/** Throws if TLS cannot load `pem`. Otherwise returns why the other side would reject it. */
export function validateTls(source: TlsSource, pem: TlsSet, nowMs: number): readonly string[] {
  const { files, ciphers } = source;
  const authorities = parseCertificates(files.authority, pem.authority);
  const chain = parseCertificates(files.certificate, pem.certificate);
  const [leaf] = chain;
  if (leaf === undefined) return [];
  const key = parseFile(files.key, () => createPrivateKey(pem.key ?? ''));
  if (!leaf.checkPrivateKey(key)) {
    throw new CommandError(`The key ${files.key} does not match ${files.certificate}`);
  }
  parseFile(files.certificate, () =>
    createSecureContext({ cert: pem.certificate, key: pem.key, ciphers }),
  );
  const issuers = chain.slice(1).filter(({ raw }) => !authorities.some((ca) => ca.raw.equals(raw)));
  const problems = [
    ...leafProblems(leaf, source, nowMs),
    ...(source.check?.([leaf, ...issuers]) ?? []),
  ];
  const isIssued = chain.some((link) => authorities.some((ca) => link.verify(ca.publicKey)));
  if (source.hasSharedCa === true && !isIssued) {
    problems.push(`was not issued by ${files.authority}`);
  }
  return problems.map((problem) => `The certificate ${files.certificate} ${problem}`);
}

function* leafProblems(leaf: X509Certificate, source: TlsSource, nowMs: number): Generator<string> {
  if (leaf.validToDate.getTime() < nowMs) yield `expired on ${leaf.validTo}`;
  if (leaf.validFromDate.getTime() > nowMs) yield `is not valid before ${leaf.validFrom}`;
  for (const name of source.names ?? []) {
    const match = isIP(name) === 0 ? leaf.checkHost(name) : leaf.checkIP(name);
    if (match === undefined) yield `is not valid for ${name}`;
  }
  // Undefined without the extension, which permits every usage.
  const permitted = leaf.keyUsage as readonly string[] | undefined;
  for (const usage of source.usages) {
    if (permitted?.includes(USAGE_OIDS[usage]) === false) yield `does not permit ${usage} use`;
  }
}

/** Parses every block: Node.js silently ignores a truncated CA. */
function parseCertificates(file: string | undefined, pem: string | undefined): X509Certificate[] {
  if (pem === undefined) return [];
  const blocks = pem.split(/(?=-----BEGIN [A-Z0-9 ]*CERTIFICATE)/);
  const certificates = blocks.filter((block) => /^-----BEGIN [A-Z0-9 ]*CERTIFICATE/.test(block));
  if (certificates.length === 0) throw new CommandError(`${file} contains no PEM certificate`);
  return certificates.map((block) => parseFile(file, () => new X509Certificate(block)));
}

function parseFile<T>(file: string | undefined, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw new CommandError(`${file} is incomplete or invalid (${(error as Error).message})`);
  }
}
