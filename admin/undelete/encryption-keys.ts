/**
 * Finds the objects that the API servers may be unable to decrypt. One such object fails every list
 * of its resource, and the next start of a server.
 *
 * The store does not know the servers' configuration, which can differ for each resource. But it
 * shows a completed rotation: no object of the resource has the key any more, and one was written
 * later in another form. Only that skips an object.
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

/** What a resource's stored objects say about a form. */
interface Usage {
  readonly isInUse: boolean;
  /** If it is not in use: the revision of the latest object, or 0 without any. */
  readonly replacedAt: number;
}

const NO_OBJECTS: Usage = { isInUse: false, replacedAt: 0 };

/** Judges the keys of a plan's objects. */
export class EncryptionKeys {
  /** The names of the keys that some object was skipped for. */
  readonly unknown = new Set<string>();
  /** The names of the keys that the other encrypted objects need. */
  readonly needed = new Set<string>();
  /** The names of the admitted keys that neither the user nor a stored object vouches for. */
  readonly unconfirmed = new Set<string>();
  readonly #kv: Pick<Kv, 'list'>;
  readonly #scope: Scope;
  readonly #trust: KeyTrust;
  /** By resource and prefix. */
  readonly #usages = new Map<string, Usage>();

  constructor(kv: Pick<Kv, 'list'>, scope: Scope, trust: KeyTrust) {
    this.#kv = kv;
    this.#scope = scope;
    this.#trust = trust;
  }

  /** Whether a pair that was stored at `writtenAt` may return. */
  async admit(pair: Pair, writtenAt: number): Promise<boolean> {
    const { prefix, name } = formOf(pair);
    const isPlain = prefix === '';
    if (isPlain && metadataOf(this.#scope, pair) === undefined) return true;
    if (!this.#trust.names.includes(name)) {
      const { isInUse, replacedAt } = await this.#usageOf(pair.key, prefix);
      // Another cluster's keys are not this one's, and its revisions cannot be compared.
      const isLeft = this.#trust.isForeign ? !isPlain || replacedAt > 0 : replacedAt > writtenAt;
      if (isLeft) {
        this.unknown.add(name);
        return false;
      }
      if (!isInUse && (!isPlain || replacedAt > 0)) this.unconfirmed.add(name);
    }
    if (!isPlain) this.needed.add(name);
    return true;
  }

  async #usageOf(key: Uint8Array, prefix: string): Promise<Usage> {
    const range = resourceRange(this.#scope, key) ?? this.#scope.range;
    const id = `${bytesId(range.start)} ${prefix}`;
    const usage =
      this.#usages.get(id) ??
      (await unlessForbidden(readUsage(this.#kv, range, prefix))) ??
      NO_OBJECTS;
    this.#usages.set(id, usage);
    return usage;
  }
}

/** The prefix of plain text is empty. */
function formOf({ value }: Pair): { readonly prefix: string; readonly name: string } {
  const head = Buffer.from(value.subarray(0, PREFIX_BYTES_MAX)).toString();
  const [prefix = '', name = IDENTITY] = PREFIX.exec(head) ?? [];
  return { prefix, name };
}

async function readUsage(kv: Pick<Kv, 'list'>, range: KeyRange, prefix: string): Promise<Usage> {
  let replacedAt = 0;
  for await (const pair of iterateRange(kv, range, { pageSize: PAGE_SIZE })) {
    if (formOf(pair).prefix === prefix) return { isInUse: true, replacedAt: 0 };
    replacedAt = Math.max(replacedAt, pair.modRevision);
  }
  return { isInUse: false, replacedAt };
}
