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
import { concatBytes, equalBytes, utf8 } from '../../base/encoding/bytes';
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

type Rules = readonly EncryptionRule[];

const PLAIN: readonly StoredForm[] = [{ kind: 'identity' }];

/** Encrypts and decrypts an API server's values according to its current rules. */
export class Encryption {
  readonly #ciphers: Readonly<Record<CipherName, Sealer>>;
  #rules: Rules;
  #retired: readonly Rules[] = [];
  /** The resources that have a transformer, by the prefix of their keys. */
  readonly #resources = new Map<string, GroupResource>();
  /** @internal Why the keys that were removed from the rules may not be destroyed yet. */
  warning: string | undefined;

  constructor(ciphers: Readonly<Record<CipherName, Sealer>>, rules: readonly EncryptionRule[]) {
    this.#ciphers = ciphers;
    this.#rules = rules;
  }

  /** Replaces the rules. The `retired` ones only read what these cannot. */
  use(
    rules: readonly EncryptionRule[],
    retired: readonly (readonly EncryptionRule[])[] = [],
  ): void {
    this.#rules = rules;
    this.#retired = retired;
  }

  /** @internal The resources, by key prefix, whose values may need the retired rules. */
  endangered(): readonly (readonly [prefix: string, resource: GroupResource])[] {
    return [...this.#resources].filter(([, resource]) => this.#removedForms(resource).length > 0);
  }

  /** @internal Whether only the retired rules can read a value. */
  needsRetired(resource: GroupResource, key: Uint8Array, stored: Uint8Array): boolean {
    const opens = (form: StoredForm): boolean => this.#openAs(form, key, stored) !== undefined;
    const current = formsOf(this.#rules, resource) ?? PLAIN;
    return this.#removedForms(resource).some(opens) && !current.some(opens);
  }

  /** @internal The retired keys that no rule has any more, whichever resource they were for. */
  removedKeys(): readonly StoredForm[] {
    const current = this.#rules.flatMap(({ forms }) => forms);
    return this.#retired
      .flat()
      .flatMap(({ forms }) => forms)
      .filter((form) => form.kind !== 'identity' && !current.some((it) => isSameForm(it, form)));
  }

  /** @internal Whether a value is encrypted with one of {@link removedKeys}. */
  needsRemovedKey(key: Uint8Array, stored: Uint8Array): boolean {
    const opens = (form: StoredForm): boolean => this.#openAs(form, key, stored) !== undefined;
    return isEncrypted(stored) && this.removedKeys().some(opens);
  }

  /** The transformer of a resource's values. It always uses the current rules. */
  transformerOf(resource: GroupResource, prefix?: string): ValueTransformer {
    if (prefix !== undefined) this.#resources.set(prefix, resource);
    return {
      toStore: (key, value) => {
        const [form] = formsOf(this.#rules, resource) ?? PLAIN;
        return form === undefined || form.kind === 'identity'
          ? plainValues.toStore(key, value)
          : concatBytes(form.prefix, this.#ciphers[form.kind].seal(value, keyOf(form, key)));
      },
      fromStore: (key, stored) => {
        const forms = formsOf(this.#rules, resource);
        const removed = this.#removedForms(resource);
        return forms === undefined && removed.length === 0
          ? plainValues.fromStore(key, stored)
          : this.#open([...(forms ?? PLAIN), ...removed], key, stored);
      },
    };
  }

  #removedForms(resource: GroupResource): readonly StoredForm[] {
    if (this.#retired.length === 0) return [];
    const current = formsOf(this.#rules, resource) ?? PLAIN;
    return this.#retired
      .flatMap((rules) => formsOf(rules, resource) ?? PLAIN)
      .filter((form) => !current.some((each) => isSameForm(each, form)));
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

/** The most specific name counts. If several rules list it, the providers of all can read. */
export function formsOf(all: Rules, resource: GroupResource): readonly StoredForm[] | undefined {
  for (const name of [groupResourceName(resource), `*.${resource.group}`, '*.*']) {
    const rules = all.filter(({ resources }) => resources.includes(name));
    if (rules.length > 0) return rules.flatMap(({ forms }) => forms);
  }
  return undefined;
}

function isSameForm(a: StoredForm, b: StoredForm): boolean {
  if (a.kind === 'identity' || b.kind === 'identity') return a.kind === b.kind;
  return equalBytes(a.prefix, b.prefix) && equalBytes(a.secret, b.secret);
}

function keyOf(form: EncryptedForm, key: Uint8Array): SealKey {
  return { secret: form.secret, authenticated: key };
}
