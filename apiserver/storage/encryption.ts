/**
 * Encryption at rest (K78), in the bytes that Kubernetes writes:
 *
 *   k8s:enc:aesgcm:v1:<key name>:     nonce (12)  ciphertext  tag (16)
 *   k8s:enc:aescbc:v1:<key name>:     IV (16)     padded ciphertext
 *   k8s:enc:secretbox:v1:<key name>:  nonce (24)  tag (16)  ciphertext
 *
 * Only aesgcm authenticates the storage key, and so rejects a value that was moved to another key.
 * Keys change while the server runs: a value under an old one is read as before, and the next
 * update of its object stores it under the new one.
 */
import { concatBytes, utf8 } from '../../base/encoding/bytes';
import { groupResourceName, type GroupResource } from '../machinery/object';
import type { CipherName, EncryptedForm, EncryptionRule, StoredForm } from './encryption-config';
import { UndecodableValue, UndecryptableValue } from './value-format';
import {
  isEncrypted,
  plainValues,
  startsWith,
  type ReadValue,
  type ValueTransformer,
} from './value-transformer';

/** The prefixes of values that another configuration could read: encrypted, protobuf or JSON. */
const OBJECT_PREFIXES = ['k8s', '{'].map((prefix) => utf8(prefix));

/** The key material for sealing and opening a value. */
export interface SealKey {
  readonly secret: Uint8Array;
  /** Additional authenticated data: not stored in the sealed bytes, but needed to open them. */
  readonly authenticated: Uint8Array;
}

/** A cipher. The sealed bytes hold everything needed to open them except the key. */
export interface Sealer {
  seal(plain: Uint8Array, key: SealKey): Uint8Array;
  /** Undefined if the bytes are not what was sealed with this key. */
  open(sealed: Uint8Array, key: SealKey): Uint8Array | undefined;
}

/** Encrypts and decrypts an API server's values according to its current rules. */
export class Encryption {
  readonly #ciphers: Readonly<Record<CipherName, Sealer>>;
  #rules: readonly EncryptionRule[];

  constructor(ciphers: Readonly<Record<CipherName, Sealer>>, rules: readonly EncryptionRule[]) {
    this.#ciphers = ciphers;
    this.#rules = rules;
  }

  /** Replaces the rules. */
  use(rules: readonly EncryptionRule[]): void {
    this.#rules = rules;
  }

  /** The transformer of a resource's values. It always uses the current rules. */
  transformerOf(resource: GroupResource): ValueTransformer {
    return {
      toStore: (key, value) => {
        const [form] = this.#formsOf(resource);
        return form === undefined || form.kind === 'identity'
          ? plainValues.toStore(key, value)
          : concatBytes(form.prefix, this.#ciphers[form.kind].seal(value, keyOf(form, key)));
      },
      fromStore: (key, stored) => {
        const forms = this.#formsOf(resource);
        return forms.length === 0
          ? plainValues.fromStore(key, stored)
          : this.#open(forms, key, stored);
      },
    };
  }

  /** The most specific name counts. If several rules list it, the providers of all can read. */
  #formsOf(resource: GroupResource): readonly StoredForm[] {
    for (const name of [groupResourceName(resource), `*.${resource.group}`, '*.*']) {
      const rules = this.#rules.filter(({ resources }) => resources.includes(name));
      if (rules.length > 0) return rules.flatMap(({ forms }) => forms);
    }
    return [];
  }

  #open(forms: readonly StoredForm[], key: Uint8Array, stored: Uint8Array): ReadValue {
    for (const [i, form] of forms.entries()) {
      const value = this.#openAs(form, key, stored);
      if (value !== undefined) return { value, isStale: i > 0 };
    }
    if (!OBJECT_PREFIXES.some((prefix) => startsWith(stored, prefix))) {
      throw new UndecodableValue('The stored value is neither encrypted nor an object');
    }
    throw new UndecryptableValue('No configured encryption provider can read the stored value');
  }

  #openAs(form: StoredForm, key: Uint8Array, stored: Uint8Array): Uint8Array | undefined {
    if (form.kind === 'identity') return isEncrypted(stored) ? undefined : stored;
    if (!startsWith(stored, form.prefix)) return undefined;
    return this.#ciphers[form.kind].open(stored.subarray(form.prefix.length), keyOf(form, key));
  }
}

function keyOf(form: EncryptedForm, key: Uint8Array): SealKey {
  return { secret: form.secret, authenticated: key };
}
