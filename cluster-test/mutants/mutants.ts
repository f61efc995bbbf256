/** The list of all mutants. */
import { ACCESS_MUTANTS } from './access-mutants';
import type { Mutant } from './mutant';
import { RAFT_MUTANTS } from './raft-mutants';
import { READ_MUTANTS } from './read-mutants';
import { SESSION_MUTANTS } from './session-mutants';
import { STORE_MUTANTS } from './store-mutants';
import { WAL_MUTANTS } from './wal-mutants';
import { WATCH_MUTANTS } from './watch-mutants';

/** What `npm run mutants` runs, unless `--only` narrows it. */
export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...READ_MUTANTS,
  ...WAL_MUTANTS,
  ...STORE_MUTANTS,
  ...SESSION_MUTANTS,
  ...WATCH_MUTANTS,
  ...ACCESS_MUTANTS,
];

/** The mutants that a minute of `keelson cluster-test` must kill on its own. */
export function mutantsForCluster(): readonly Mutant[] {
  return MUTANTS.map((mutant) => ({
    ...mutant,
    killers: mutant.killers.filter(({ kind }) => kind === 'cluster'),
  })).filter(({ killers }) => killers.length > 0);
}
