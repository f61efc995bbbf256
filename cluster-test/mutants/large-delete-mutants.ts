/** Mutants of large deletes, and of LevelDB's work beside other work. */
import { test, type Mutant } from './mutant';

const CLUSTER = test('store/replica/large-deletes');

type Row = readonly [name: string, file: string, old: string, changed: string];

const OF_COMPARISON: Row = [
  'new hashes displace all that wait',
  'store/replica/maintenance/state-comparison.ts',
  `const OLDEST_KEPT = 2;`,
  `const OLDEST_KEPT = 0;`,
];

const OF_CLUSTER: readonly Row[] = [
  [
    'a synced watcher misses an unlisted revision',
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
];

function mutantOf([name, file, old, changed]: Row, killer: Mutant['killers'][number]): Mutant {
  const patches = [{ file, old, new: changed }];
  return { name: `large delete: ${name}`, rule: 'S9', patches, killers: [killer] };
}

const COMPACTIONS = 'store/engine/level/read-write/compactions.ts';

const BESIDE_MERGES = [
  ['a flush begins', `start !== EMPTY_RANGE_KEY`, `start === undefined`],
  ['a write overflows the buffer', `.take(bytes) !== false`, `.take(0) !== false`],
  ['LevelDB syncs its log', `return this.#merge !== undefined;`, `return false;`],
] as const;

/** Each breaks one clause of S9, S64 or S79. */
export const LARGE_DELETE_MUTANTS: readonly Mutant[] = [
  mutantOf(OF_COMPARISON, test('store/replica/maintenance/state-comparison')),
  ...OF_CLUSTER.map((row) => mutantOf(row, CLUSTER)),
  {
    name: 'the log is released while a snapshot is taken',
    rule: 'R40',
    patches: [
      {
        file: 'raft/node/snapshot-sender.ts',
        old: `    this.#indexes.set(id, stateMachine.durableAppliedIndex());`,
        new: ``,
      },
    ],
    killers: [test('raft/node/snapshot-sender')],
  },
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
