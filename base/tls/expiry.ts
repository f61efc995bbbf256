/** TLS checks a trusted CA's dates only when it is loaded, or at best in a handshake. */
import { certificatesIn } from './trust-anchors';
import { validityOf } from './validity';

/** When the next CA of a CA file expires. Infinite if none will. */
export function nextExpiryMs(pem: string | undefined, nowMs: number): number {
  const ends = certificatesIn(pem ?? '').map((ca) => validityOf(ca).notAfterMs);
  return Math.min(...ends.filter((endMs) => endMs >= nowMs));
}

/** A CA file without its expired CAs. Never empty, for which Node would trust its own list. */
export function withoutExpired(pem: string, nowMs: number): string {
  const blocks = pem.split(/(?=-----BEGIN [A-Z0-9 ]*CERTIFICATE-----)/);
  const isValid = (block: string): boolean =>
    certificatesIn(block).every((ca) => validityOf(ca).notAfterMs >= nowMs);
  return blocks.filter(isValid).join('') || '\n';
}
