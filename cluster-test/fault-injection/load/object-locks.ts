/**
 * Locks that are held while an object exists: creating it acquires the lock, and deleting it
 * releases the lock. Most responses have no revision, so they are checked by their times alone.
 */
import type { LockRecord } from '../history/record';
import type { ApiAnswer } from './api-connection';
import { CONFIG_MAPS, type ApiObject } from './api-resources';
import { nowMs } from './notebook';
import { outcomeOf } from './noted-api';
import { several, type Workload } from './workload';

/** Limits before moving to a new lock: the checker's search grows with each unknown outcome. */
const USES_MAX = 200;
const UNKNOWN_MAX = 5;

/** Clients that compete for one lock. */
export const objectLocks: Workload = ({ random, api, notebook }) => {
  let number = 1;
  let uses = 0;
  let unknown = 0;
  const note = (record: LockRecord): void => {
    notebook.add(record);
    if (record.lock !== `lock-${number}`) return;
    uses += 1;
    if (record.outcome === 'unknown') unknown += 1;
    if (uses < USES_MAX && unknown < UNKNOWN_MAX) return;
    number += 1;
    uses = 0;
    unknown = 0;
  };
  return several(4, (each) => {
    const { client, connection, resource } = api(`locks-${each}`, CONFIG_MAPS);
    const own = random.fork(client);
    const next = async (): Promise<void> => {
      const lock = `lock-${number}`;
      const action = own.pick(['take', 'free', 'look'] as const);
      const startMs = nowMs();
      const body = { metadata: { name: lock }, data: { text: client } };
      const answer = await (action === 'take'
        ? connection.send('POST', resource.path, body)
        : connection.send(action === 'free' ? 'DELETE' : 'GET', `${resource.path}/${lock}`));
      const call = { kind: 'lock', client, startMs, endMs: nowMs(), lock, action } as const;
      note({ ...call, ...outcomeOfLock(action, answer) });
    };
    return { pauseMs: 50, next };
  });
};

function outcomeOfLock(
  action: LockRecord['action'],
  answer: ApiAnswer,
): Pick<LockRecord, 'outcome' | 'holder' | 'error'> {
  const outcome = outcomeOf(answer);
  const error = outcome === 'conflict' ? '' : answer.error;
  if (action !== 'look') return { outcome, holder: '', error };
  // A read without a response gives no information, so it counts as rejected.
  if (outcome === 'unknown') return { outcome: 'refused', holder: '', error };
  const holder = outcome === 'done' ? CONFIG_MAPS.textOf(answer.body as ApiObject) : '';
  return { outcome: outcome === 'conflict' ? 'done' : outcome, holder, error };
}
