/** etcd's `/health`, and the checks that etcd offers below `/livez` and `/readyz`. */
import type { HttpAnswer } from '../../base/node';
import { hasAlarm, isStoreError } from '../../store';
import type { Replica } from '../../store/replica';

/** What the checks ask of a replica. */
export type CheckedReplica = Pick<Replica, 'figures' | 'status'> & {
  readonly kv: Pick<Replica['kv'], 'currentRevision'>;
};

type Check = (replica: CheckedReplica) => Promise<string | undefined>;

/** The reads of the local state never wait, so a member that responds can serve them. */
const serializableRead: Check = () => Promise.resolve(undefined);

const linearizableRead: Check = async (replica) => {
  if (!replica.figures().hasLeader) return 'RAFT NO LEADER';
  try {
    await replica.kv.currentRevision();
    return undefined;
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return `RANGE ERROR:${error.message}`;
  }
};

/** The check at each path. It resolves with the problem, if there is one. */
export const ETCD_CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  ['/livez/serializable_read', serializableRead],
  ['/readyz/serializable_read', serializableRead],
  ['/readyz/linearizable_read', linearizableRead],
  ['/readyz/data_corruption', (replica) => alarmProblem(replica, ['NOSPACE'])],
  [
    '/readyz/non_learner',
    (replica) => Promise.resolve(replica.figures().isLearner ? 'member is a learner' : undefined),
  ],
]);

/** What etcd's `/readyz` asks beyond a replica's own checks. */
export const ETCD_READINESS = ['data_corruption', 'non_learner', 'linearizable_read'];

/** The response to `/health`, with etcd's reasons. */
export async function etcdHealth(
  replica: CheckedReplica,
  query: URLSearchParams,
): Promise<HttpAnswer> {
  const read = query.get('serializable') === 'true' ? serializableRead : linearizableRead;
  const reason = (await alarmProblem(replica, query.getAll('exclude'))) ?? (await read(replica));
  const body = JSON.stringify({ health: String(reason === undefined), reason: reason ?? '' });
  return { status: reason === undefined ? 200 : 503, contentType: 'application/json', body };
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
