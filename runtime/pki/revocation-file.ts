/**
 * A file of revoked certificates. As in etcd, it is read at each handshake, handshakes fail
 * while it is unreadable, and its signature and dates are not checked.
 */
import type { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { CommandError } from '../../base/failure';
import type { RevocationList } from '../../base/node/certificate-details';
import { certificateDetails } from '../../base/node/certificates';
import { certificatesIn, leadsTo } from '../../base/tls';

/** The constructor throws a `CommandError` if the file is unusable. */
export class RevocationFile {
  readonly #path: string;
  #parsed: { readonly bytes: Buffer; readonly lists: readonly RevocationList[] } | undefined;

  constructor(path: string) {
    this.#path = path;
    const problem = this.check([]);
    if (problem !== undefined) throw new CommandError(problem);
  }

  /** Why a certificate, followed by its issuers, is not admitted, if so. */
  check(chain: readonly X509Certificate[]): string | undefined {
    try {
      const lists = this.#read();
      const revoked = chain.find((link, depth) => lists.some((list) => isIn(list, link, depth)));
      return revoked && `${this.#path} revokes the certificate ${revoked.serialNumber}`;
    } catch (error) {
      return `Cannot use the revocation list ${this.#path}: ${(error as Error).message}`;
    }
  }

  #read(): readonly RevocationList[] {
    const bytes = readFileSync(this.#path);
    if (this.#parsed?.bytes.equals(bytes) !== true) {
      this.#parsed = { bytes, lists: certificateDetails().revocationListsIn(bytes) };
    }
    return this.#parsed.lists;
  }
}

/**
 * Node links a chain by names, so it need not be the one that OpenSSL verified: an expired or
 * forged twin of an issuer would hide the revoked one. Returns why it cannot be relied on, if so.
 */
export function checkShownChain(
  chain: readonly X509Certificate[],
  authority: string,
  nowMs: number,
): string | undefined {
  const current = chain.filter(
    ({ validFrom, validTo }) => Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo),
  );
  if (
    leadsTo(
      current.map(({ raw }) => raw),
      certificatesIn(authority),
    )
  )
    return undefined;
  return 'revocation cannot be checked: the certificate came with an expired or invalid issuer';
}

/**
 * etcd compares only serial numbers, of the certificates that were sent. Node's chain also has the
 * trusted CAs, and CAs that count from one number would be revoked with their first certificate.
 */
function isIn(list: RevocationList, link: X509Certificate, depth: number): boolean {
  const magnitude = BigInt(`0x${link.serialNumber.replace('-', '')}`);
  if (!list.serials.has(magnitude) && !list.serials.has(-magnitude)) return false;
  if (depth === 0) return true;
  const isRoot = link.subject === link.issuer;
  return !isRoot && certificateDetails().detailsOf(link.raw).issuer === list.issuer;
}
