/** Loads, renews or creates a CA. Clients trust its key, so an existing CA is never replaced. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { CommandError } from '../../base/failure';
import {
  certificateEndMs,
  createAuthority,
  renewAuthority,
  type CertifiedKey,
} from '../../base/node';
import { readOptionalFile } from '../data-dir/data-directory';

const VALID_DAYS = 3650;

/** Files of one certificate: `NAME.crt` and `NAME.key`. */
export interface CertificatePaths {
  readonly certificate: string;
  readonly key: string;
}

/** Returns a CA that is valid from now until `untilMs`. The caller writes it if `isChanged`. */
export async function loadAuthority(
  path: CertificatePaths,
  wanted: { readonly commonName: string; readonly nowMs: number; readonly untilMs: number },
): Promise<{ readonly pair: CertifiedKey; readonly isChanged: boolean }> {
  const { commonName, nowMs, untilMs } = wanted;
  const request = { commonName, nowMs, validDays: VALID_DAYS };
  const certificate = readOptionalFile(path.certificate);
  const key = readOptionalFile(path.key);
  if (key === undefined) {
    if (certificate !== undefined) throw unusable(path.key, 'is missing');
    return { pair: await createAuthority(request), isChanged: true };
  }
  const privateKey = parsePem(path.key, () => createPrivateKey(key));
  if (certificate !== undefined) {
    const parsed = parsePem(path.certificate, () => new X509Certificate(certificate));
    if (!parsed.checkPrivateKey(privateKey)) {
      throw unusable(path.key, `does not match ${path.certificate}`);
    }
    if (Date.parse(parsed.validFrom) <= nowMs && certificateEndMs(certificate) >= untilMs) {
      return { pair: { certificate, key }, isChanged: false };
    }
  }
  return { pair: await renewAuthority({ certificate, key }, request), isChanged: true };
}

function parsePem<T>(file: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw unusable(file, `is invalid (${(error as Error).message})`);
  }
}

function unusable(file: string, cause: string): CommandError {
  return new CommandError(
    `The CA file ${file} ${cause}. Restore it from a backup, or delete both the CA's .crt and ` +
      '.key to create a new CA, which invalidates every certificate of the old one.',
  );
}
