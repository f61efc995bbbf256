/** Finds the namespaces and CRDs that a plan's objects need, and that will not exist after it. */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { KeyValue, Kv } from '../../store';
import { unlessForbidden } from './forbidden';
import { crdKeyOf, crdOfObject, metadataOf, namespaceKeyOf } from './kubernetes';
import { isCrd, isNamespace, type Scope } from './kubernetes';

/** A Namespace or a CRD, by the flag that restores it. */
export interface AbsentParent {
  readonly flag: 'namespace' | 'crd';
  readonly name: string;
}

/** Collects what a plan's objects need, and what it writes. */
export class Parents {
  readonly #scope: Scope;
  /** By their keys. */
  readonly #needed = new Map<string, AbsentParent>();
  readonly #planned = new Set<string>();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Notes a planned write. */
  add(pair: Pick<KeyValue, 'key' | 'value'>): void {
    const scope = this.#scope;
    if (isCrd(scope, pair.key) || isNamespace(scope, pair.key)) {
      this.#planned.add(fromUtf8(pair.key));
    }
    const crd = metadataOf(scope, pair) && crdOfObject(scope, pair.key);
    if (crd !== undefined) this.#needed.set(crdKeyOf(scope, crd), { flag: 'crd', name: crd });
    const namespaceKey = namespaceKeyOf(scope, pair);
    if (namespaceKey === undefined) return;
    const key = fromUtf8(namespaceKey);
    this.#needed.set(key, { flag: 'namespace', name: key.slice(key.lastIndexOf('/') + 1) });
  }

  /** One that the user may not read counts as present. */
  async absent(kv: Pick<Kv, 'get'>): Promise<AbsentParent[]> {
    const absent: AbsentParent[] = [];
    for (const [key, parent] of this.#needed) {
      if (this.#planned.has(key)) continue;
      const result = await unlessForbidden(kv.get(utf8(key)));
      if (result !== undefined && result.keyValue === undefined) absent.push(parent);
    }
    return absent;
  }
}
