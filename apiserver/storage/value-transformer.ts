/**
 * How the value of a key lies in the store: as it is, or encrypted (K78). All above knows only
 * plain bytes; a value is decrypted once, when it comes from the store, and the watch cache keeps
 * it so.
 */
import { utf8 } from '../../base/encoding/bytes';
import { UndecryptableValue } from './value-format';

/** A value as it was read. */
export interface ReadValue {
  readonly value: Uint8Array;
  /** Whether it would be stored otherwise now: the next update writes it, changed or not (K78). */
  readonly isStale: boolean;
}

/** The way of one resource's values into the store and back. */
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

/** Whether bytes begin with others. */
export function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return bytes.length >= prefix.length && prefix.every((byte, i) => bytes[i] === byte);
}

/** Values as they are. */
export const plainValues: ValueTransformer = {
  toStore: (_key, value) => value,
  fromStore: (_key, stored) => {
    if (isEncrypted(stored)) {
      throw new UndecryptableValue('The stored value is encrypted, but no provider is configured');
    }
    return { value: stored, isStale: false };
  },
};
