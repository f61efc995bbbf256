/** Reads the dates of a certificate, which Node.js 20 gives only as OpenSSL's text. */
import type { X509Certificate } from 'node:crypto';

/** In milliseconds since 1970. */
export interface Validity {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** When a certificate is valid. */
export function validityOf({ validFrom, validTo }: X509Certificate): Validity {
  // eslint-disable-next-line no-restricted-globals -- parses dates, reads no clock
  return { notBeforeMs: Date.parse(validFrom), notAfterMs: Date.parse(validTo) };
}
