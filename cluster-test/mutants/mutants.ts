/** The list of all mutants. */
import { ADMISSION_MUTANTS } from './admission-mutants';
import { AUTH_MUTANTS } from './auth-mutants';
import { BACKUP_MUTANTS } from './backup-mutants';
import { HOT_RANGE_MUTANTS, OVERLAY_MUTANTS } from './cache-mutants';
import { CATCH_UP_MUTANTS } from './catch-up-mutants';
import { CLIENT_MUTANTS } from './client-mutants';
import { FILE_MUTANTS } from './file-mutants';
import { FORMAT_MUTANTS } from './format-mutants';
import { HEAL_MUTANTS } from './heal-mutants';
import { HISTORY_MUTANTS } from './history-mutants';
import { INDEX_MUTANTS } from './index-mutants';
import { INTEGRITY_MUTANTS } from './integrity-mutants';
import { JUDGE_MUTANTS } from './judge-mutants';
import { LARGE_DELETE_MUTANTS } from './large-delete-mutants';
import { LEASE_MUTANTS } from './lease-mutants';
import { LOG_MUTANTS } from './log-mutants';
import type { Mutant } from './mutant';
import { PACING_MUTANTS } from './pacing-mutants';
import { PROGRESS_MUTANTS } from './progress-mutants';
import { RAFT_MUTANTS } from './raft-mutants';
import { READ_MUTANTS } from './read-mutants';
import { RECOVERY_MUTANTS } from './recovery-mutants';
import { RESTORE_MUTANTS } from './restore-mutants';
import { RETAINED_MUTANTS } from './retained-mutants';
import { SESSION_MUTANTS } from './session-mutants';
import { SNAPSHOT_MUTANTS } from './snapshot-mutants';
import { STORE_MUTANTS } from './store-mutants';
import { THREAD_MUTANTS } from './thread-mutants';
import { TLS_MUTANTS } from './tls-mutants';
import { UNVERIFIED_MUTANTS } from './unverified-mutants';

/** What `npm run mutants` runs, unless `--only` narrows it. */
export const MUTANTS: readonly Mutant[] = [
  ...RAFT_MUTANTS,
  ...PACING_MUTANTS,
  ...ADMISSION_MUTANTS,
  ...READ_MUTANTS,
  ...LOG_MUTANTS,
  ...CATCH_UP_MUTANTS,
  ...HEAL_MUTANTS,
  ...HISTORY_MUTANTS,
  ...THREAD_MUTANTS,
  ...STORE_MUTANTS,
  ...LEASE_MUTANTS,
  ...INDEX_MUTANTS,
  ...LARGE_DELETE_MUTANTS,
  ...RETAINED_MUTANTS,
  ...OVERLAY_MUTANTS,
  ...HOT_RANGE_MUTANTS,
  ...AUTH_MUTANTS,
  ...INTEGRITY_MUTANTS,
  ...UNVERIFIED_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...SNAPSHOT_MUTANTS,
  ...FILE_MUTANTS,
  ...BACKUP_MUTANTS,
  ...RESTORE_MUTANTS,
  ...CLIENT_MUTANTS,
  ...PROGRESS_MUTANTS,
  ...SESSION_MUTANTS,
  ...FORMAT_MUTANTS,
  ...TLS_MUTANTS,
  ...JUDGE_MUTANTS,
];

/** The mutants that a minute of `keelson cluster-test` must kill on its own. */
export function mutantsForCluster(): readonly Mutant[] {
  return MUTANTS.map((mutant) => ({
    ...mutant,
    killers: mutant.killers.filter(({ kind }) => kind === 'cluster'),
  })).filter(({ killers }) => killers.length > 0);
}
