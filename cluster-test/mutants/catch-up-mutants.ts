/** Bugs in the retained log, and in the pauses for a slow member. */
import { test, type Mutant } from './mutant';

const KILLERS = {
  wal: [test('raft/wal/retained-log')],
  node: [test('raft/node/catch-up'), test('raft/node/log-retention')],
} as const;

const READER = 'raft/wal/read-committed.ts';
const LAGGARDS = 'raft/node/laggards.ts';

function mutant(rule: string, name: string, file: string, old: string, replacement = ''): Mutant {
  const killers = file.startsWith('raft/wal') ? KILLERS.wal : KILLERS.node;
  return { name: `catch-up: ${name}`, rule, patches: [{ file, old, new: replacement }], killers };
}

/** `--only=catch-up` selects them. */
export const CATCH_UP_MUTANTS: readonly Mutant[] = [
  mutant(
    'R113',
    'an uncommitted entry is read back',
    READER,
    `replay.hardState?.commitIndex ?? 0`,
    `log.lastIndex()`,
  ),
  mutant(
    'R113',
    'a replaced entry passes for the known one',
    READER,
    `log.termAt(known.index) === known.term`,
    `log.lastIndex() >= known.index`,
  ),
  mutant(
    'R113',
    'the budget removes awaited entries',
    'raft/wal/retained-log.ts',
    `count < awaited ? budget`,
    `count >= 0 ? budget`,
  ),
  mutant(
    'R113',
    'a full disk keeps the retained log',
    'raft/wal/reserve.ts',
    `if (await this.#options.freeSpace())`,
    `if (false)`,
  ),
  mutant(
    'R113',
    'a silent receiver loses the log at once',
    LAGGARDS,
    `(isRecentlyActive || this.isCatchingUp(id))`,
    `isRecentlyActive`,
  ),
  mutant('R113', 'a stuck member keeps the log', LAGGARDS, `!this.isStuck(id) && `),
  mutant(
    'R113',
    'a lost response costs a second snapshot',
    'raft/core/snapshot.ts',
    `hintIndex > progress.triedIndex && hintIndex >= state.retainedIndex()`,
    `false`,
  ),
  {
    name: 'catch-up: a rebuilt member gets a snapshot too',
    rule: 'R113',
    patches: [
      { file: 'raft/core/retained.ts', old: `state.retainedIndex() === Infinity`, new: `true` },
    ],
    killers: [test('store/replica/recovery/state-rebuild')],
  },
  mutant('R112', 'writes never pause', LAGGARDS, `member.lead >= 0 ||`, `true ||`),
  mutant(
    'R112',
    'a hopeless member slows the writers',
    LAGGARDS,
    ` || advanced < HOPELESS_SHARE * written`,
  ),
  mutant('R112', 'pauses go on although they fail', LAGGARDS, `lag < trial.lag`, `true`),
];
