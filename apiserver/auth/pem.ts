/** Reads certificates, and the key of a certificate request. */
import { createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';

/** One block of a PEM text. */
export interface PemBlock {
  readonly type: string;
  /** Undefined if the block is of another type, or malformed. */
  readonly certificate: X509Certificate | undefined;
}

const BLOCK = /^-----BEGIN ([A-Z\d ]+)-----(?:[^-]|-(?!-))*-----END \1-----/gm;

/** The blocks of a text. As in Go, what is between them is ignored. */
export function pemBlocks(text: string): readonly PemBlock[] {
  return [...text.matchAll(BLOCK)].map(([block, type = '']) => {
    try {
      return { type, certificate: type === 'CERTIFICATE' ? new X509Certificate(block) : undefined };
    } catch {
      return { type, certificate: undefined };
    }
  });
}

/** The public key of a PKCS #10 request in DER, unverified; undefined if it has none. */
export function requestedKey(request: Buffer): KeyObject | undefined {
  const contentAt = (offset: number): { start: number; end: number } => {
    const first = request.readUInt8(offset + 1);
    const lengthBytes = Math.max(0, first - 0x80);
    const start = offset + 2 + lengthBytes;
    return {
      start,
      end: start + (lengthBytes === 0 ? first : request.readUIntBE(offset + 2, lengthBytes)),
    };
  };
  try {
    // RFC 2986: SEQUENCE { SEQUENCE { version, subject, key, … }, … }
    const version = contentAt(contentAt(contentAt(0).start).start);
    const subject = contentAt(version.end);
    const key = request.subarray(subject.end, contentAt(subject.end).end);
    return createPublicKey({ key, format: 'der', type: 'spki' });
  } catch {
    return undefined;
  }
}
