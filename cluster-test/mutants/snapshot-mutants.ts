/** Bugs in adopting another state: a peer's after damage, or a backup's in a new cluster. */
import { test, type Mutant } from './mutant';

const REBUILD = test('store/replica/recovery/state-rebuild');
const RESTORE = test('store/state/snapshot/state-restore');

/** Mutants of state rebuild and restore. */
export const SNAPSHOT_MUTANTS: readonly Mutant[] = [
  {
    name: 'a rebuilt member takes a state that its log does not continue',
    rule: 'S7, R44',
    patches: [
      {
        file: 'store/replica/recovery/state-rebuild.ts',
        old: `if (index >= firstIndex - 1 && configuration.voters.length > 0) return;`,
        new: `if (configuration.voters.length > 0) return;`,
      },
    ],
    killers: [REBUILD],
  },
  {
    name: 'a rebuilt member serves before it is where it was',
    rule: 'R85',
    patches: [
      {
        file: 'store/replica/recovery/open-state.ts',
        old: `return index >= log.lastIndex || term > log.lastTerm;`,
        new: `return index >= 0 || term > log.lastTerm;`,
      },
    ],
    killers: [REBUILD],
  },
  {
    name: 'a restored cluster lets old caches go on',
    rule: 'S7',
    patches: [
      {
        file: 'store/state/snapshot/restore-writer.ts',
        old: `keepsHistory ? saved.compactRevision : revision,`,
        new: `saved.compactRevision,`,
      },
    ],
    killers: [RESTORE],
  },
];
