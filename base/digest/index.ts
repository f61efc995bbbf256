/** Standard hashes, for names and orders that must equal those of Kubernetes. */
import { createHash } from 'node:crypto';

/** The hash of a text's UTF-8 bytes, in hexadecimal. */
export function hexDigest(algorithm: 'md5' | 'sha256', text: string): string {
  return createHash(algorithm).update(text).digest('hex');
}
