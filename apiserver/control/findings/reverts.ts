/** Remembers the last change of recently written fields, to recognize a write that undoes it. */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { clipped } from '../../../base/findings/wording';
import { KEYS_MAX } from './bursts';
import type { DigestedChange } from './field-values';
import type { FindingClient } from '../finding-contract';
import { targetKey, type Sighting } from './sighting';

interface LastChange {
  readonly client: FindingClient;
  readonly beforeDigest: number;
  readonly afterDigest: number;
  readonly isRevert: boolean;
}

/** A change that restored the value from before the previous one. */
export interface Revert {
  readonly change: DigestedChange;
  /** The client that made the previous change. */
  readonly other: FindingClient;
  /** Whether the previous change was a revert too. */
  readonly isMutual: boolean;
}

const FIELDS_PER_OBJECT_MAX = 16;

/** The recent changes of a bounded number of objects. */
export class Reverts {
  readonly #objects = new LRUCache<string, Map<string, LastChange>>({ max: KEYS_MAX });

  /** Whether a change of this object is remembered. */
  knows(sighting: Sighting): boolean {
    return this.#objects.has(targetKey(sighting.target));
  }

  /** Records the changes of one write, and returns those that are reverts. */
  record({ client, target }: Sighting, changes: readonly DigestedChange[]): readonly Revert[] {
    const key = targetKey(target);
    const fields = this.#objects.get(key) ?? new Map<string, LastChange>();
    this.#objects.set(key, fields);
    const reverts: Revert[] = [];
    for (const change of changes.slice(0, FIELDS_PER_OBJECT_MAX)) {
      const { beforeDigest, afterDigest } = change;
      const path = clipped(change.path);
      const last = fields.get(path);
      const isRevert = last?.afterDigest === beforeDigest && last.beforeDigest === afterDigest;
      if (isRevert) reverts.push({ change, other: last.client, isMutual: last.isRevert });
      // Moves it to the end of the map's order.
      fields.delete(path);
      fields.set(path, { client, beforeDigest, afterDigest, isRevert });
    }
    for (const path of [...fields.keys()].slice(0, -FIELDS_PER_OBJECT_MAX)) fields.delete(path);
    return reverts;
  }

  /** The object was removed. One that is created under its name starts without a past. */
  forget({ target }: Sighting): void {
    this.#objects.delete(targetKey(target));
  }
}
