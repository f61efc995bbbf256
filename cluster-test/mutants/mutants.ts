/** All bugs that the tests are tried against. */
import { AUTH_MUTANTS } from './auth-mutants';
import { HOT_RANGE_MUTANTS, OVERLAY_MUTANTS } from './cache-mutants';
import { CLIENT_MUTANTS } from './client-mutants';
import { INTEGRITY_MUTANTS } from './integrity-mutants';
import { LOG_MUTANTS } from './log-mutants';
import type { Mutant } from './mutant';
import { PACING_MUTANTS } from './pacing-mutants';
import { RAFT_MUTANTS } from './raft-mutants';
import { READ_MUTANTS } from './read-mutants';
import { SESSION_MUTANTS } from './session-mutants';
import { SNAPSHOT_MUTANTS } from './snapshot-mutants';
import { STORE_MUTANTS } from './store-mutants';

/** Every one; the names begin with the row of the table where there is one. */
export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...PACING_MUTANTS,
  ...READ_MUTANTS,
  ...LOG_MUTANTS,
  ...STORE_MUTANTS,
  ...OVERLAY_MUTANTS,
  ...HOT_RANGE_MUTANTS,
  ...AUTH_MUTANTS,
  ...INTEGRITY_MUTANTS,
  ...SNAPSHOT_MUTANTS,
  ...CLIENT_MUTANTS,
  ...SESSION_MUTANTS,
];

/** Those that a minute of `keelson cluster-test` has to see by itself. */
export function mutantsForCluster(): readonly Mutant[] {
  return MUTANTS.map((mutant) => ({
    ...mutant,
    killers: mutant.killers.filter(({ kind }) => kind === 'cluster'),
  })).filter(({ killers }) => killers.length > 0);
}
