/** Sorts the copies' writes into kinds, so that a frequent one does not draw all the faults. */
import type { SeenRequest, WriteKind } from './traffic';

/** A kind of write, and how long to wait for the next one. */
export interface ExpectedKind extends WriteKind {
  readonly patienceMs: number;
}

const PATIENCE_MS = { least: 1000, most: 6000 };
/** A key that is written this often is a family of its own. */
const OWN_FAMILY_WRITES = 3;

/**
 * The family of a key ends before the first segment with a digit, which is probably an id. Without
 * one, it is the key if that is written often, and otherwise the key's folder.
 */
export function keyFamilies(keys: readonly string[]): readonly string[] {
  const writes = Map.groupBy(keys, (key) => key);
  return keys.map((key) => {
    const digit = key.search(/\d/);
    if (digit < 0 && (writes.get(key)?.length ?? 0) >= OWN_FAMILY_WRITES) return key;
    const head = digit < 0 ? key : key.slice(0, digit);
    const folder = head.slice(0, head.lastIndexOf('/') + 1);
    return folder.length > 1 ? folder : head;
  });
}

/** The kinds of these writes, sorted by name. `families` has one entry for each write. */
export function writeKinds(
  writes: readonly SeenRequest[],
  families: readonly string[],
): readonly ExpectedKind[] {
  const spanMs = (writes.at(-1)?.timeMs ?? 0) - (writes[0]?.timeMs ?? 0);
  const kinds = writes.map(({ operation }, at) => ({ operation, family: families[at] ?? '' }));
  return [...Map.groupBy(kinds, describeKind)]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([, alike]) => {
      const intervalMs = alike.length > 1 ? spanMs / alike.length : Infinity;
      const patienceMs = Math.min(PATIENCE_MS.most, Math.max(PATIENCE_MS.least, 3 * intervalMs));
      return { ...(alike[0] as WriteKind), patienceMs: Math.round(patienceMs) };
    });
}

/** `put /jobs/`, or `create configmaps`. */
export function describeKind({ operation, family }: WriteKind): string {
  return `${operation} ${family}`;
}
