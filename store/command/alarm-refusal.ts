/**
 * What the alarms forbid. Apply asks, with replicated state alone (S2, S27); the front asks too,
 * to spare the log what apply would refuse.
 */
import { hasAlarm, type Alarms } from '../alarm';
import { storeError, type StoreError } from '../errors';
import type { Txn } from '../kv';
import type { CommandBody } from './command';

/** What a client's command does to the keys; undefined for what no alarm concerns. */
type Effect = 'grows' | 'writes' | undefined;

/** The failure of a command while these alarms are up; undefined if it is admitted. */
export function refusedByAlarms(alarms: Alarms, body: CommandBody): StoreError | undefined {
  if (alarms.length === 0) return undefined;
  const effect = effectOf(body);
  if (effect === undefined) return undefined;
  if (hasAlarm(alarms, 'corrupt')) return disagreement('write');
  if (effect !== 'grows') return undefined;
  const full = alarms.filter(({ kind }) => kind === 'noSpace').map(({ memberId }) => memberId);
  return storeError(
    'STORE_NO_SPACE',
    `Storage quota exceeded (NOSPACE alarm on ${full.join(', ')}). Delete data, and writes ` +
      'resume within seconds, or raise --quota-bytes',
  );
}

/** The members have different states, and no majority of them the same (S52). */
export function disagreement(verb: 'read' | 'write'): StoreError {
  return storeError(
    'STORE_CORRUPT',
    `Cannot ${verb}: state hashes differ and no majority agrees, or the only member is corrupt ` +
      '(CORRUPT alarm). Replace the corrupt members or restore a backup; see keelson status',
  );
}

function effectOf(body: CommandBody): Effect {
  switch (body.kind) {
    case 'put':
    case 'leaseGrant':
      return 'grows';
    case 'deleteRange':
    case 'leaseRevoke':
      return 'writes';
    case 'txn':
      return effectOfTxn(body.txn);
    default:
      return undefined;
  }
}

/** Both branches count, whichever is taken: so does etcd, and the answer is known at the front. */
function effectOfTxn({ success, failure }: Txn): Effect {
  const effects = [...success, ...failure].map((operation): Effect => {
    if (operation.kind === 'txn') return effectOfTxn(operation.txn);
    if (operation.kind === 'put') return 'grows';
    return operation.kind === 'deleteRange' ? 'writes' : undefined;
  });
  return effects.includes('grows') ? 'grows' : effects.find((effect) => effect !== undefined);
}
