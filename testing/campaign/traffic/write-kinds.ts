/** Sorts the copies' writes into kinds, so that a frequent one does not draw all the faults. */
import type { SeenRequest, WriteKind } from './traffic';

/** A kind of write, and how long to wait for the next one. */
export interface ExpectedKind extends WriteKind {
  readonly patienceMs: number;
  /** The harm of a late one: 2 for a blind write of shared state, 1 for another, or else 0. */
  readonly risk: number;
}

const PATIENCE_MS = { least: 1000, most: 6000 };
/** A key that is written this often holds shared state, unlike that of a passing job. */
const SHARED_KEY_WRITES = 6;
const SHARED_KEYS_MAX = 3;

/** The family of each write: its key if that is written often, and otherwise what `rest` says. */
export function familiesOf(
  writes: readonly Pick<SeenRequest, 'key'>[],
  rest: (key: string) => string,
): readonly string[] {
  const byKey = Map.groupBy(writes, ({ key }) => key);
  const isShared = (key: string): boolean => (byKey.get(key)?.length ?? 0) >= SHARED_KEY_WRITES;
  // Many such keys under one prefix, such as accounts, come from one place in the program.
  const shared = Map.groupBy(byKey.keys().filter(isShared), rest);
  return writes.map(({ key }) =>
    isShared(key) && (shared.get(rest(key))?.length ?? 0) <= SHARED_KEYS_MAX ? key : rest(key),
  );
}

/** The folder of a key, up to the first segment with a digit, which is probably an id. */
export function prefixOf(key: string): string {
  const digit = key.search(/\d/);
  const head = digit < 0 ? key : key.slice(0, digit);
  const folder = head.slice(0, head.lastIndexOf('/') + 1);
  return folder.length > 1 ? folder : head;
}

/** The kinds of these writes, sorted by name. `families` has one entry for each write. */
export function writeKinds(
  writes: readonly SeenRequest[],
  families: readonly string[],
): readonly ExpectedKind[] {
  const spanMs = (writes.at(-1)?.timeMs ?? 0) - (writes[0]?.timeMs ?? 0);
  const kinds = writes.map((write, at) => ({ ...write, family: families[at] ?? '' }));
  return [...Map.groupBy(kinds, describeKind)]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([, alike]) => {
      const intervalMs = alike.length > 1 ? spanMs / alike.length : Infinity;
      const patienceMs = Math.min(PATIENCE_MS.most, Math.max(PATIENCE_MS.least, 3 * intervalMs));
      const { operation, family, key } = alike[0] as (typeof kinds)[number];
      const risk = alike.some(({ isBlind }) => isBlind) ? 1 + Number(family === key) : 0;
      return { operation, family, patienceMs: Math.round(patienceMs), risk };
    });
}

/** `put /jobs/`, or `create configmaps`. */
export function describeKind({ operation, family }: WriteKind): string {
  return `${operation} ${family}`;
}
