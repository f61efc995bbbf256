/** Computes the writes that turn one state of the store into another, as a watcher may see them. */
import { objectAt, valueAt } from '../../../apiserver/machinery/fields';
import { parseJson, sameJson } from '../../../apiserver/machinery/json';
import { equalBytes } from '../../../base/encoding/bytes';

/** One key of a state. */
export interface Entry {
  readonly value: Uint8Array;
  /** The TTL of its lease; undefined if it never expires. */
  readonly ttlSeconds: number | undefined;
}

/** The whole content of the store, by key. */
export type State = ReadonlyMap<string, Entry>;

/** The writes of a reset, in the order in which they apply. A key may be deleted, then created. */
export interface Changes {
  readonly deletes: readonly string[];
  readonly updates: State;
  readonly creates: State;
}

/** Keys that already have their target value are left alone, and keep their resourceVersion. */
export function changesBetween(current: State, target: State): Changes {
  const deletes = [...current.keys()].filter((key) => !target.has(key));
  const updates = new Map<string, Entry>();
  const creates = new Map<string, Entry>();
  for (const [key, wanted] of target) {
    const found = current.get(key);
    if (found === undefined) creates.set(key, wanted);
    else if (equalBytes(found.value, wanted.value)) continue;
    else if (isUpdate(found.value, wanted.value)) updates.set(key, wanted);
    else {
      deletes.push(key);
      creates.set(key, wanted);
    }
  }
  return { deletes, updates, creates };
}

/**
 * Whether informers can take the step as MODIFIED. They rely on an object keeping its uid, never
 * ceasing to terminate, and changing its generation along with its spec.
 */
function isUpdate(fromBytes: Uint8Array, toBytes: Uint8Array): boolean {
  const from = parseJson(fromBytes);
  const to = parseJson(toBytes);
  // Encrypted values cannot be compared. DELETED and ADDED are correct for any pair.
  if (from.kind !== 'parsed' || to.kind !== 'parsed') return false;
  const before = objectAt(from.value, 'metadata');
  const after = objectAt(to.value, 'metadata');
  if (before['uid'] !== after['uid']) return false;
  if ('deletionTimestamp' in before && !('deletionTimestamp' in after)) return false;
  if (before['generation'] === undefined || before['generation'] !== after['generation'])
    return true;
  return sameJson(valueAt(from.value, 'spec'), valueAt(to.value, 'spec'));
}
