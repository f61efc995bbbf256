/** Bugs in the index of keys, in what removal must spare, and in the checks for lost records. */
import { storage, type Mutant, type Patch } from './mutant';

const REMOVAL = 'store/state/removal.ts';

type Row = readonly [name: string, rule: string, file: string, old: string, changed: string];

const ROWS: readonly Row[] = [
  [
    'removal passes a pinned revision',
    'S30',
    REMOVAL,
    `Math.min(retainer.removableBelow, views.pinnedRevision)`,
    `retainer.removableBelow`,
  ],
  [
    'a page that is being stored changes with the index',
    'S76',
    'store/mvcc/key-index/key-page.ts',
    `    this.#isShared = true;\n`,
    ``,
  ],
  [
    'a count of the past takes the present keys of a page',
    'S50',
    'store/mvcc/key-index/index-reader.ts',
    `to - from === page.length && page.keySetRevision <= revision`,
    `to - from === page.length`,
  ],
  [
    'a scan of changes passes a gap',
    'S7',
    'store/mvcc/change-sequence.ts',
    `if (!isNext) throw this.#gap();`,
    `if (!isNext) this.#main = change.main;`,
  ],
  [
    'a scan of the visible keys may lack some',
    'S7',
    'store/state/read/change-scan.ts',
    `  throw corrupt(location, `,
    `  void corrupt(location, `,
  ],
  [
    'a start does not compare its tables and keys with their sums',
    'S7',
    'store/state/open.ts',
    `  if (mismatch !== undefined) throw corrupt(location, mismatch);\n`,
    ``,
  ],
];

/** Either guard alone keeps a start from replaying changes that are gone. */
const PAST_STORED_INDEX: readonly Patch[] = [
  { file: REMOVAL, old: `Math.min(this.#target, indexStore.neededRevision)`, new: `this.#target` },
  { file: REMOVAL, old: `await indexStore.advance();`, new: `` },
  { file: 'store/state/open-index.ts', old: ` || stored.revision + 1 < compactDone`, new: `` },
];

function mutant(name: string, rule: string, patches: readonly Patch[]): Mutant {
  return { name: `index: ${name}`, rule, patches, killers: [storage(40)] };
}

/** The storage test kills each. */
export const INDEX_MUTANTS: readonly Mutant[] = [
  ...ROWS.map(([name, rule, file, old, next]) => mutant(name, rule, [{ file, old, new: next }])),
  mutant('removal passes the stored index', 'S76', PAST_STORED_INDEX),
];
