/** Mutants of large deletes, and of the size that counts against the quota. */
import { test, type Mutant } from './mutant';

const SWEEP = test('store/state/sweep/sweep');
const CLUSTER = test('store/replica/large-deletes');
const SLICE = 'store/state/sweep/sweep-slice.ts';
const VIEW = 'store/state/sweep/swept-view.ts';
const HASHES = 'store/state/integrity/state-hashes.ts';
const STORE = 'store/state/state-store.ts';

type Row = readonly [name: string, file: string, old: string, changed: string];

const OF_STATE: readonly Row[] = [
  ['a shadow record is not moved', SLICE, `    sink.put(engineKey, value);`, ``],
  ['a key attached again is detached', SLICE, `if (!isAttachedAgain) sink`, `sink`],
  [
    'values at the compact revision are dropped',
    'store/mvcc/sweep.ts',
    `removableBelow > main`,
    `removableBelow >= main`,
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
    'the provisional log CRC stays in meta.flushed',
    'store/state/sweep/sweeper.ts',
    `    if (recomputed !== undefined) await flusher.request();`,
    ``,
  ],
  ['an export numbers a begun range from its start', VIEW, `isBegun ? sweeps`, `!isBegun ? sweeps`],
  ['an export has provisional log CRCs', VIEW, `main >= firstMain`, `main > firstMain`],
  ['a hash is offered before its sweep', HASHES, `next.main <= main`, `next.main < main`],
  [
    'log CRCs wait for an empty queue',
    'store/state/sweep/sweeper.ts',
    ` && sweeps[0].main === staleCrcs?.main`,
    ``,
  ],
  ['results do not end a batch', 'store/state/apply/evaluate.ts', `state.readBytes += `, `void `],
];

const LAG = 'store/state/apply/engine-lag.ts';

const OF_BATCHES: readonly Row[] = [
  [
    'a sweep follows other changes in its batch',
    'store/state/apply/stage-changes.ts',
    `if (!this.fits) requireInEngine(state, this.#stored.tuning);`,
    ``,
  ],
  [
    'the range cache keeps swept keys',
    'store/state/apply/current-source.ts',
    `this.rangeCache.clear();`,
    ``,
  ],
  [
    'the range cache is loaded behind its batch',
    'store/state/apply/command-source.ts',
    `requireInEngine(this.#state, this.#stored.tuning, ({ key }) => isInRange(key, range));`,
    ``,
  ],
  [
    'a range cache miss ignores the batch',
    'store/state/apply/stage-changes.ts',
    `isInRange(key, bounds)`,
    `false`,
  ],
  ['a new pair of the batch is missed', LAG, `isRead(record.keyValue)`, `false`],
  ['a replaced pair of the batch is read', LAG, `isRead(previous.keyValue)`, `false`],
  [
    'a past revision of the batch is read from the engine',
    'store/state/apply/command-source.ts',
    ` || revision < this.revision`,
    ``,
  ],
  [
    'a lease ends without the keys of its batch',
    'store/state/apply/stage-changes.ts',
    `leaseIds.has(leaseId)`,
    `false`,
  ],
  [
    'a permission is checked without the keys of its batch',
    'store/state/apply/evaluate.ts',
    `pair.leaseId === leaseId`,
    `false`,
  ],
];

const OF_COMPARISON: Row = [
  'new hashes displace all that wait',
  'store/replica/maintenance/state-comparison.ts',
  `const OLDEST_KEPT = 2;`,
  `const OLDEST_KEPT = 0;`,
];

const SCHEDULE = 'store/replica/maintenance/schedule.ts';

const OF_JOBS: readonly Row[] = [
  ['every scrub is aborted', SCHEDULE, `, hurriesRetry: true }`, ` }`],
  ['reclaiming falls behind', SCHEDULE, `, waitsFor: ['sweepReclaim']`, ``],
];

const OF_CONTINUOUS: readonly Row[] = [
  [
    'space is reclaimed only without sweeps',
    'store/replica/maintenance/space-keeper.ts',
    `sweeper.nextRevision > this.#dueRevision`,
    `sweeper.nextRevision === Infinity`,
  ],
  [
    'the log is released while a snapshot is taken',
    'raft/node/snapshot-sender.ts',
    `    this.#indexes.set(id, stateMachine.durableAppliedIndex());`,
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

const COMPACTIONS = 'store/engine/level/read-write/compactions.ts';

const BESIDE_MERGES = [
  ['a flush begins', `start !== EMPTY_RANGE_KEY`, `start === undefined`],
  ['a write overflows the buffer', `this.#roomBytes -= bytes;`, ``],
  ['LevelDB syncs its log', `return this.#roomBytes !== undefined;`, `return false;`],
] as const;

/** Each breaks one clause of S9, S27, S64 or S79. */
export const SWEEP_MUTANTS: readonly Mutant[] = [
  ...OF_STATE.map((row) => mutantOf(row, SWEEP)),
  ...OF_BATCHES.map((row) => mutantOf(row, test('store/state/apply/engine-lag'))),
  mutantOf(OF_COMPARISON, test('store/replica/maintenance/state-comparison')),
  ...OF_JOBS.map((row) => mutantOf(row, test('store/replica/maintenance/state-jobs'))),
  ...OF_CLUSTER.map((row) => mutantOf(row, CLUSTER)),
  ...OF_CONTINUOUS.map((row) => mutantOf(row, test('store/replica/continuous-deletes'))),
  {
    name: 'a snapshot outlasts a flush',
    rule: 'S64',
    patches: [
      {
        file: 'store/engine/level/read-write/snapshots.ts',
        old: `#writes += 1`,
        new: `#writes += 0`,
      },
    ],
    killers: [test('store/engine/level/read-write/snapshots')],
  },
  ...BESIDE_MERGES.map(([name, old, next]) => ({
    name: `beside a manual merge, ${name}`,
    rule: 'S79',
    patches: [{ file: COMPACTIONS, old, new: next }],
    killers: [test('store/engine/level/space/reclaim')],
  })),
];
