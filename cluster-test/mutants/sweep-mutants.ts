/** Mutants of large deletes, and of the size that counts against the quota. */
import { test, type Mutant } from './mutant';

const SWEEP = test('store/state/sweep/sweep');
const CLUSTER = test('store/replica/large-deletes');
const SLICE = 'store/state/sweep/sweep-slice.ts';
const STORE = 'store/state/state-store.ts';

type Row = readonly [name: string, file: string, old: string, changed: string];

const OF_STATE: readonly Row[] = [
  ['a shadow record is not moved', SLICE, `    sink.put(engineKey, value);`, ``],
  ['a key attached again is detached', SLICE, `if (!isAttachedAgain) sink`, `sink`],
  [
    'values at the compact revision are dropped',
    SLICE,
    `applied.compactRevision > main`,
    `applied.compactRevision >= main`,
  ],
  [
    'the oldest of overlapping sweeps is the live one',
    'store/mvcc/sweep-queue.ts',
    `this.sweeps.findLast(`,
    `this.sweeps.find(`,
  ],
  ['the record cache keeps swept keys', STORE, `      this.#source.forget();`, ``],
  ['the count index keeps swept keys', STORE, `      this.counter.forget(sweep);`, ``],
  [
    'a start serves a half-revoked lease',
    STORE,
    `    store.#position = await store.sweeper.makeReadable(store.#position);`,
    ``,
  ],
  [
    'the provisional fold stays in meta.flushed',
    'store/state/sweep/sweeper.ts',
    `    if (refolded !== undefined) await flush();`,
    ``,
  ],
];

const OF_CLUSTER: readonly Row[] = [
  [
    'a synced watcher misses a swept revision',
    'store/feed/watch-feed.ts',
    `      this.#hub.fallBehind(isAffected, outcome.revision);`,
    ``,
  ],
  [
    'the window stops a revision that the client takes whole',
    'store/wire/server/server-watch.ts',
    ` || (this.#isInRevision && !this.#fragments)`,
    ``,
  ],
  [
    'superseded copies count against the quota',
    'store/replica/maintenance/counted-size.ts',
    `isCorrected ? Infinity : ceiling`,
    `Infinity`,
  ],
  [
    'compacted records count until they are swept',
    'store/replica/maintenance/counted-size.ts',
    `diskBytes - deadBytes`,
    `diskBytes`,
  ],
];

function mutantOf([name, file, old, changed]: Row, killer: Mutant['killers'][number]): Mutant {
  const patches = [{ file, old, new: changed }];
  return { name: `sweep: ${name}`, rule: 'S9', patches, killers: [killer] };
}

/** Each breaks one clause of S9 or S27. */
export const SWEEP_MUTANTS: readonly Mutant[] = [
  ...OF_STATE.map((row) => mutantOf(row, SWEEP)),
  ...OF_CLUSTER.map((row) => mutantOf(row, CLUSTER)),
];
