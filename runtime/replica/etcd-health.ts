/** etcd's `/health`, and the checks that etcd offers below `/livez` and `/readyz`. */
import type { HttpAnswer } from '../../base/pages/pages';
import { hasAlarm, isStoreError } from '../../store';
import type { Replica } from '../../store/replica';

/** What the checks ask of a replica. */
export type CheckedReplica = Pick<Replica, 'figures' | 'status' | 'mayServe'> & {
  readonly kv: Pick<Replica['kv'], 'currentRevision'>;
};

type Check = (replica: CheckedReplica) => Promise<string | undefined>;

/** As long as etcd lets a write wait, before it adds its election timeouts. */
const WRITE_MS_MAX = 5_000;

/** A metrics port responds even while the client ports reject every call. */
export function servingProblem({ mayServe }: CheckedReplica): string | undefined {
  return mayServe ? undefined : 'NOT SERVING CLIENTS YET';
}

const linearizableRead: Check = async (replica) => {
  if (!replica.figures().hasLeader) return 'RAFT NO LEADER';
  try {
    await replica.kv.currentRevision();
    return servingProblem(replica);
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return `RANGE ERROR:${error.message}`;
  }
};

/** The check at each path. It resolves with the problem, if there is one. */
export const ETCD_CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  // Reads of the local state never hang, and a restart would not help a member to catch up.
  ['/livez/serializable_read', () => Promise.resolve(undefined)],
  ['/readyz/serializable_read', (replica) => Promise.resolve(servingProblem(replica))],
  ['/readyz/linearizable_read', linearizableRead],
  ['/readyz/data_corruption', (replica) => alarmProblem(replica, ['NOSPACE'])],
  [
    '/readyz/non_learner',
    (replica) => Promise.resolve(replica.figures().isLearner ? 'member is a learner' : undefined),
  ],
]);

/** What etcd's `/readyz` asks beyond a replica's own checks. */
export const ETCD_READINESS = ['data_corruption', 'non_learner', 'linearizable_read'];

/**
 * The response to `/health`, with etcd's reasons. Liveness probes ask with `serializable=true`,
 * which leaves out what a restart cannot mend: the quorum and the disks.
 */
export async function etcdHealth(
  replica: CheckedReplica,
  query: URLSearchParams,
): Promise<HttpAnswer> {
  const excluded = query.getAll('exclude');
  let reason = await alarmProblem(replica, excluded);
  if (query.get('serializable') !== 'true') {
    reason ??= writeProblem(replica, excluded) ?? (await linearizableRead(replica));
  }
  return healthPage(reason);
}

/** The response to `/health`, which passes without a reason. */
export function healthPage(reason: string | undefined): HttpAnswer {
  const body = JSON.stringify({ health: String(reason === undefined), reason: reason ?? '' });
  return { status: reason === undefined ? 200 : 503, contentType: 'application/json', body };
}

/** Reads still work on full disks. Those of other members show only in what stays uncommitted. */
function writeProblem(replica: CheckedReplica, excluded: readonly string[]): string | undefined {
  const { disk, hasLeader, syncStuckMs, uncommittedMs } = replica.figures();
  // A disk counts as `stuck` after one election timeout, when writes are only slow.
  if (syncStuckMs >= WRITE_MS_MAX) return 'DISK STUCK';
  if (excluded.includes('NOSPACE')) return undefined;
  if (disk === 'noSpace') return 'DISK NOSPACE';
  return hasLeader && uncommittedMs >= WRITE_MS_MAX ? 'RAFT NO COMMIT' : undefined;
}

async function alarmProblem(
  replica: CheckedReplica,
  excluded: readonly string[],
): Promise<string | undefined> {
  const { alarms } = await replica.status();
  if (hasAlarm(alarms, 'noSpace') && !excluded.includes('NOSPACE')) return 'ALARM NOSPACE';
  if (hasAlarm(alarms, 'corrupt') && !excluded.includes('CORRUPT')) return 'ALARM CORRUPT';
  return undefined;
}
