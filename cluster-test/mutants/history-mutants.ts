/** Bugs that let two histories merge. */
import { test, type Mutant } from './mutant';

const LIBRARY = test('raft/embedded/two-histories');

function mutant(name: string, rule: string, file: string, old: string, next: string): Mutant {
  return { name, rule, patches: [{ file, old, new: next }], killers: [LIBRARY] };
}

/** Each is killed by old copies in a simulated cluster. */
export const HISTORY_MUTANTS: readonly Mutant[] = [
  mutant(
    'two elections of one term pass for one',
    'R72',
    'raft/core/history.ts',
    `(ids.get(term) ?? id) !== id`,
    `(ids.get(term) ?? id) === ''`,
  ),
  mutant(
    'a history that lacks a committed entry is accepted',
    'R72',
    'raft/core/history.ts',
    `return findLostCommit(a, b) ?? findLostCommit(b, a);`,
    `return undefined;`,
  ),
  mutant(
    'histories are compared only when a link opens',
    'R72',
    'raft/node/history-guard.ts',
    `if (evidence !== undefined) this.onSplit(id, evidence);`,
    ``,
  ),
  mutant(
    "a follower does not take over its leader's term starts",
    'R73',
    'raft/node/history-guard.ts',
    `options.wal.lineage.learn(heard.history.starts);`,
    ``,
  ),
  mutant(
    'a log that is too old to compare is replaced',
    'R73',
    'raft/node/history-guard.ts',
    `!isBeyondRecall(own, heard.history)`,
    `!isBeyondRecall(own, own)`,
  ),
  mutant(
    'a restart forgets the term starts',
    'R73',
    'raft/wal/wal.ts',
    `found?.termStarts ?? []`,
    `[]`,
  ),
  {
    name: 'a rebuild takes the state of another history',
    rule: 'R72',
    patches: [
      {
        file: 'store/replica/recovery/same-history.ts',
        old: `findSplit(own, history)`,
        new: `findSplit(own, own)`,
      },
    ],
    killers: [test('store/replica/membership/two-histories')],
  },
  mutant(
    'an idle member never stores its last commit',
    'R74',
    'raft/node/raft-node.ts',
    `this.#append.tick();`,
    ``,
  ),
];
