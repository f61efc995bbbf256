/**
 * The keys of service-account tokens: `service-account.key` signs, and `service-account.pub` lists
 * the public keys that are accepted. So a signing key is replaced by deleting it: the next start
 * makes another one, and its tokens are good beside those of the old one
 * (admin/DETAILS.md).
 */
import { createSigningKey, publicKeyOf } from '../../base/node';
import { readOptionalFile, writePrivateFile } from '../data-dir/data-directory';

/** Where the keys are, PEM. */
export interface ServiceAccountKeyPaths {
  readonly signingKey: string;
  readonly publicKeys: string;
}

/** Makes the signing key if there is none. */
export function ensureSigningKey(paths: ServiceAccountKeyPaths): void {
  if (readOptionalFile(paths.signingKey) !== undefined) return;
  const key = createSigningKey();
  const before = readOptionalFile(paths.publicKeys) ?? '';
  // The public half first: a token is never signed with a key that no server accepts.
  writePrivateFile(paths.publicKeys, publicKeyOf(key) + before);
  writePrivateFile(paths.signingKey, key);
}
