/**
 * Transforms values to and from their stored form, plain or encrypted (K78). Higher layers see only
 * plain bytes: a value is decrypted once when read, and the watch cache keeps the plain text.
 */
import { utf8 } from '../../base/encoding/bytes';
import { UndecryptableValue } from './value-format';

/** A value as it was read. */
export interface ReadValue {
  readonly value: Uint8Array;
  /** Whether it would now be stored differently, so that even a no-op update rewrites it (K78). */
  readonly isStale: boolean;
}

/** Converts one resource's values to and from their stored form. */
export interface ValueTransformer {
  toStore(key: Uint8Array, value: Uint8Array): Uint8Array;
  /** Throws an `UndecodableValue`. */
  fromStore(key: Uint8Array, stored: Uint8Array): ReadValue;
}

const ENCRYPTED_PREFIX = utf8('k8s:enc:');

/** Whether a value was encrypted, by whatever provider. */
export function isEncrypted(stored: Uint8Array): boolean {
  return startsWith(stored, ENCRYPTED_PREFIX);
}

/** Whether `bytes` begins with `prefix`. */
export function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return bytes.length >= prefix.length && prefix.every((byte, i) => bytes[i] === byte);
}

/** The identity transformer. It rejects encrypted values. */
export const plainValues: ValueTransformer = {
  toStore: (_key, value) => value,
  fromStore: (_key, stored) => {
    if (isEncrypted(stored)) {
      throw new UndecryptableValue('The stored value is encrypted, but no provider is configured');
    }
    return { value: stored, isStale: false };
  },
};
