/**
 * Finds the custom objects whose stored version their CRD no longer has. An API server would prune
 * their fields, or fail every list of their resource.
 */
import { listAt, textAt } from '../../apiserver/machinery/fields';
import type { Json } from '../../apiserver/machinery/object';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { KeyValue, Kv } from '../../store';
import { unlessForbidden } from './forbidden';
import { crdKeyOf, crdOfObject, isCrd, metadataOf, type Scope } from './kubernetes';

type Pair = Pick<KeyValue, 'key' | 'value'>;

/** A version in which some of the planned objects are stored. */
export interface StoredVersion {
  readonly crd: string;
  readonly version: string;
}

/** Collects the versions of a plan's objects, and compares them with their CRDs. */
export class CrdVersions {
  /** The versions that their CRD lacks. Known after {@link check}. */
  readonly removed: StoredVersion[] = [];
  /** The versions that it has, but not in `status.storedVersions`, so it allows their removal. */
  readonly unlisted: StoredVersion[] = [];
  readonly #scope: Scope;
  readonly #used = new Map<string, Set<string>>();
  /** The CRDs that the plan writes, by their keys. */
  readonly #planned = new Map<string, Definition | undefined>();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Notes a planned write. */
  add(pair: Pair): void {
    if (isCrd(this.#scope, pair.key)) this.#planned.set(fromUtf8(pair.key), definitionOf(pair));
    const stored = this.#storedVersionOf(pair);
    if (stored === undefined) return;
    this.#used.getOrInsertComputed(stored.crd, () => new Set()).add(stored.version);
  }

  /** A CRD that is absent, encrypted or forbidden to the user contradicts nothing. */
  async check(kv: Pick<Kv, 'get'>): Promise<void> {
    for (const [crd, versions] of this.#used) {
      const key = crdKeyOf(this.#scope, crd);
      const definition = this.#planned.has(key) ? this.#planned.get(key) : await read(kv, key);
      if (definition === undefined) continue;
      for (const version of versions) {
        if (!definition.versions.includes(version)) this.removed.push({ crd, version });
        else if (!definition.storedVersions.includes(version)) this.unlisted.push({ crd, version });
      }
    }
  }

  /** Whether a pair is an object of one of the {@link removed} versions. */
  isRemoved(pair: Pair): boolean {
    const stored = this.removed.length > 0 ? this.#storedVersionOf(pair) : undefined;
    return this.removed.some((it) => it.crd === stored?.crd && it.version === stored.version);
  }

  #storedVersionOf(pair: Pair): StoredVersion | undefined {
    const crd = crdOfObject(this.#scope, pair.key);
    if (crd === undefined) return undefined;
    const version = metadataOf(this.#scope, pair)?.apiVersion?.split('/')[1];
    return version === undefined ? undefined : { crd, version };
  }
}

interface Definition {
  readonly versions: readonly string[];
  readonly storedVersions: readonly unknown[];
}

async function read(kv: Pick<Kv, 'get'>, key: string): Promise<Definition | undefined> {
  const { keyValue } = (await unlessForbidden(kv.get(utf8(key)))) ?? {};
  return keyValue && definitionOf(keyValue);
}

/** Kubernetes stores a CRD as JSON, unless it encrypts it. */
function definitionOf({ value }: Pair): Definition | undefined {
  let crd: Json;
  try {
    crd = JSON.parse(fromUtf8(value)) as Json;
  } catch {
    return undefined;
  }
  return {
    versions: listAt(crd, 'spec', 'versions').map((each) => textAt(each, 'name')),
    storedVersions: listAt(crd, 'status', 'storedVersions'),
  };
}
