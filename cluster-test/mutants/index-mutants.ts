/** Bugs in the index of keys, in what removal must spare, and in the checks for lost records. */
import { storage, test, type Killer, type Mutant, type Patch } from './mutant';

const REMOVAL = 'store/state/removal.ts';
const INDEX_STORE = test('store/state/index-store');
const MISSING = test('store/state/integrity/missing-records');

/** Either guard alone keeps a start from replaying changes that are gone. */
const PAST_STORED_INDEX: readonly Patch[] = [
  { file: REMOVAL, old: `Math.min(this.#target, indexStore.neededRevision)`, new: `this.#target` },
  { file: REMOVAL, old: `await indexStore.advance();`, new: `` },
  { file: 'store/state/open-index.ts', old: ` || stored.revision + 1 < compactDone`, new: `` },
];

function mutant(name: string, rule: string, killer: Killer, ...patches: Patch[]): Mutant {
  return { name: `index: ${name}`, rule, patches, killers: [killer] };
}

/** Each gives a wrong result, or removes a record that is still needed. */
export const INDEX_MUTANTS: readonly Mutant[] = [
  mutant('removal passes a pinned revision', 'S30', storage(), {
    file: REMOVAL,
    old: `Math.min(retainer.removableBelow, views.pinnedRevision)`,
    new: `retainer.removableBelow`,
  }),
  mutant('removal passes the stored index', 'S76', INDEX_STORE, ...PAST_STORED_INDEX),
  mutant('a page that is being stored changes with the index', 'S76', INDEX_STORE, {
    file: 'store/mvcc/key-index/key-page.ts',
    old: `    this.#images += 1;\n`,
    new: ``,
  }),
  mutant('a count of the past takes the present keys of a page', 'S50', storage(), {
    file: 'store/mvcc/key-index/index-reader.ts',
    old: `to - from === page.length && page.keySetRevision <= revision`,
    new: `to - from === page.length`,
  }),
  mutant('a scan of changes passes a gap', 'S7', MISSING, {
    file: 'store/mvcc/change-sequence.ts',
    old: `if (!isNext) throw this.#gap();`,
    new: `if (!isNext) this.#main = change.main;`,
  }),
  mutant('a scan of the visible keys may lack some', 'S7', MISSING, {
    file: 'store/state/read/change-scan.ts',
    old: `  throw corrupt(location, `,
    new: `  void corrupt(location, `,
  }),
  mutant('a start does not compare its tables and keys with their sums', 'S7', MISSING, {
    file: 'store/state/open.ts',
    old: `  if (mismatch !== undefined) throw corrupt(location, mismatch);\n`,
    new: ``,
  }),
];
