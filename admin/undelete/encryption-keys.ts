/**
 * Finds the objects that the API servers may be unable to decrypt. One such object fails every list
 * of its resource, and the next start of a server.
 *
 * The store does not know the servers' configuration, which can differ for each resource. But they
 * must be able to read what exists, so a stored object of the same resource vouches for its key.
 */
import { bytesId } from '../../base/encoding/bytes';
import type { KeyRange, KeyValue, Kv } from '../../store';
import { iterateRange } from '../../store/client';
import { unlessForbidden } from './forbidden';
import { metadataOf, resourceRange, type Scope } from './kubernetes';

type Pair = Pick<KeyValue, 'key' | 'value'>;

/** The provider that reads plain text. It stands for a key's name here. */
export const IDENTITY = 'identity';

const PREFIX = /^k8s:enc:[^:]+:v\d+:([^:]+):/;
const PREFIX_BYTES_MAX = 512;
/** The first value usually decides. */
const PAGE_SIZE = 100;

/** What is known beforehand. */
export interface KeyTrust {
  /** The names of the keys that the servers have, as the user says. */
  readonly names: readonly string[];
  /** The versions may be another cluster's, where the same name stands for another key. */
  readonly isForeign: boolean;
}

/** Judges the keys of a plan's objects. */
export class EncryptionKeys {
  /** The names of the keys that some object was skipped for. */
  readonly unknown = new Set<string>();
  /** The names of the keys that the other encrypted objects need. */
  readonly needed = new Set<string>();
  readonly #kv: Pick<Kv, 'list'>;
  readonly #scope: Scope;
  readonly #trust: KeyTrust;
  /** By resource and prefix. */
  readonly #isInUse = new Map<string, boolean>();

  constructor(kv: Pick<Kv, 'list'>, scope: Scope, trust: KeyTrust) {
    this.#kv = kv;
    this.#scope = scope;
    this.#trust = trust;
  }

  /** Whether there is reason to think that the servers can read a pair. */
  async admit(pair: Pair): Promise<boolean> {
    const { prefix, name } = formOf(pair);
    if (prefix === '' && metadataOf(this.#scope, pair) === undefined) return true;
    const isKnown = this.#trust.names.includes(name) || (await this.#isVouched(pair.key, prefix));
    if (!isKnown) this.unknown.add(name);
    else if (prefix !== '') this.needed.add(name);
    return isKnown;
  }

  async #isVouched(key: Uint8Array, prefix: string): Promise<boolean> {
    if (prefix !== '' && this.#trust.isForeign) return false;
    const range = resourceRange(this.#scope, key) ?? this.#scope.range;
    const id = `${bytesId(range.start)} ${prefix}`;
    // Without an object to compare with, plain text is likely to be readable, and a key is not.
    const isInUse =
      this.#isInUse.get(id) ??
      (await unlessForbidden(hasPrefix(this.#kv, range, prefix))) ??
      prefix === '';
    this.#isInUse.set(id, isInUse);
    return isInUse;
  }
}

/** The prefix of plain text is empty. */
function formOf({ value }: Pair): { readonly prefix: string; readonly name: string } {
  const head = Buffer.from(value.subarray(0, PREFIX_BYTES_MAX)).toString();
  const [prefix = '', name = IDENTITY] = PREFIX.exec(head) ?? [];
  return { prefix, name };
}

/** Whether some value of a range has this prefix. Undefined if the range is empty. */
async function hasPrefix(
  kv: Pick<Kv, 'list'>,
  range: KeyRange,
  prefix: string,
): Promise<boolean | undefined> {
  let found: boolean | undefined;
  for await (const pair of iterateRange(kv, range, { pageSize: PAGE_SIZE })) {
    found = formOf(pair).prefix === prefix;
    if (found) break;
  }
  return found;
}
