/**
 * A file of revoked certificates. As in etcd, it is read at each handshake, handshakes fail
 * while it is unreadable, and its signature and dates are not checked. While its volume hangs,
 * the last content counts.
 */
import type { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { coalesced } from '../../base/async/coalesced';
import { CommandError } from '../../base/failure';
import type { RevocationList } from '../../base/node/certificates/certificate-details';
import { certificateDetails } from '../../base/node/certificates/certificates';
import type { Clock } from '../../base/ports/clock';
import { certificatesIn, leadsTo } from '../../base/tls';

/** The longest that a read holds up handshakes. */
const READ_WAIT_MS = 1_000;

/** The constructor throws a `CommandError` if the file is unusable. */
export class RevocationFile {
  readonly #path: string;
  #content: Buffer | Error;
  #parsed: { readonly bytes: Buffer; readonly lists: readonly RevocationList[] } | undefined;
  #isHung = false;
  readonly #reread = coalesced(async () => {
    this.#content = await readFile(this.#path).catch((error: unknown) => error as Error);
    this.#isHung = false;
  });

  constructor(path: string) {
    this.#path = path;
    try {
      // eslint-disable-next-line keelson/no-blocking-file-call -- before the process serves
      this.#content = readFileSync(path);
    } catch (error) {
      this.#content = error as Error;
    }
    const problem = this.check([]);
    if (problem !== undefined) throw new CommandError(problem);
  }

  /** Reads the file for the next {@link check}, unless that takes too long. Never rejects. */
  refresh(clock: Clock): Promise<void> {
    if (this.#isHung) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = clock.after(READ_WAIT_MS, () => {
        this.#isHung = true;
        resolve();
      });
      void this.#reread().then(cancel).then(resolve);
    });
  }

  /** Why a certificate, followed by its issuers, is not admitted, if so. */
  check(chain: readonly X509Certificate[]): string | undefined {
    try {
      const lists = this.#lists();
      const revoked = chain.find((link, depth) => lists.some((list) => isIn(list, link, depth)));
      return revoked && `${this.#path} revokes the certificate ${revoked.serialNumber}`;
    } catch (error) {
      return `Cannot use the revocation list ${this.#path}: ${(error as Error).message}`;
    }
  }

  #lists(): readonly RevocationList[] {
    const bytes = this.#content;
    if (bytes instanceof Error) throw bytes;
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
    ({ validFromDate, validToDate }) =>
      validFromDate.getTime() <= nowMs && nowMs <= validToDate.getTime(),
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
