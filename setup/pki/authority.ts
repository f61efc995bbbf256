/** Loads, renews or creates a CA. Clients trust its key, so only a rotation replaces it. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { dirname } from 'node:path';
import { CommandError } from '../../base/failure';
import { createAuthority, renewAuthority, type CertifiedKey } from '../../base/node';
import { certificatesIn } from '../../base/tls';
import { readOptionalFile } from '../data-dir/data-directory';
import { readRotationState } from './rotation-state';

/** How long a CA is valid. */
export const AUTHORITY_DAYS = 3650;

/** Files of one certificate: `NAME.crt` and `NAME.key`. */
export interface CertificatePaths {
  readonly certificate: string;
  readonly key: string;
}

/** A CA as loaded. The caller writes it if `isChanged`. */
export interface LoadedAuthority {
  readonly pair: CertifiedKey;
  /** The remaining certificates in the CA's file, which are trusted during a rotation. */
  readonly others: string;
  readonly isChanged: boolean;
}

/** Returns a CA that is valid from now until `untilMs`. */
export async function loadAuthority(
  path: CertificatePaths,
  wanted: { readonly commonName: string; readonly nowMs: number; readonly untilMs: number },
): Promise<LoadedAuthority> {
  const { commonName, nowMs, untilMs } = wanted;
  const request = { commonName, nowMs, validDays: AUTHORITY_DAYS };
  const file = readOptionalFile(path.certificate);
  const key = readOptionalFile(path.key);
  if (key === undefined) {
    if (file !== undefined) throw unusable(path.key, 'is missing');
    return { pair: await createAuthority(request), others: '', isChanged: true };
  }
  const privateKey = parsePem(path.key, () => createPrivateKey(key));
  if (file === undefined) {
    // A rotated CA has another name than `commonName`, so it cannot be recreated from its key.
    const wasRotated = readRotationState(dirname(path.key)) !== undefined;
    if (wasRotated) throw unusable(path.certificate, 'is missing');
    const pair = await renewAuthority({ certificate: undefined, key }, request);
    return { pair, others: '', isChanged: true };
  }
  parsePem(path.certificate, () => new X509Certificate(file));
  const all = certificatesIn(file);
  const own = all.find((each) => each.checkPrivateKey(privateKey));
  if (own === undefined) throw unusable(path.key, `does not match ${path.certificate}`);
  const pair = { certificate: own.toString(), key };
  const others = all.filter((each) => each !== own).join('');
  if (own.validFromDate.getTime() <= nowMs && own.validToDate.getTime() >= untilMs) {
    return { pair, others, isChanged: false };
  }
  return { pair: await renewAuthority(pair, request), others, isChanged: true };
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
