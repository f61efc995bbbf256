/**
 * Decides which commands the alarms reject. Apply checks, using only replicated state (S2, S27).
 * The member that receives a request checks too, to keep doomed commands out of the log.
 */
import { hasAlarm, type Alarms } from '../alarm';
import type { AuthChange } from '../auth';
import { storeError, type StoreError } from '../errors';
import type { Txn } from '../kv';
import type { CommandBody } from './command';

/** What a client's command does to the keys; undefined for what no alarm concerns. */
type Effect = 'grows' | 'writes' | undefined;

const GROWING_CHANGES: readonly AuthChange['kind'][] = [
  'userAdd',
  'userGrantRole',
  'roleAdd',
  'roleGrantPermission',
];

/**
 * The error for a command that these alarms reject; undefined if it is allowed. `indexCause` is the
 * member's own, and changes only the message.
 */
export function refusedByAlarms(
  alarms: Alarms,
  body: CommandBody,
  indexCause?: () => string | undefined,
): StoreError | undefined {
  if (alarms.length === 0) return undefined;
  const effect = effectOf(body);
  if (effect === undefined) return undefined;
  if (hasAlarm(alarms, 'corrupt')) return disagreement('write');
  return effect === 'grows' ? quotaExceeded(alarms, indexCause?.()) : undefined;
}

/**
 * The error for a change that adds to users or roles while the member is short of memory. Only the
 * member that receives it checks: like etcd, apply accepts these under any alarm.
 */
export function refusedByMemory(
  alarms: Alarms,
  { kind }: AuthChange,
  indexCause: string | undefined,
): StoreError | undefined {
  const isShort = indexCause !== undefined && hasAlarm(alarms, 'noSpace');
  return isShort && GROWING_CHANGES.includes(kind) ? quotaExceeded(alarms, indexCause) : undefined;
}

/** The error under a NOSPACE alarm. */
export function quotaExceeded(alarms: Alarms, indexCause?: string): StoreError {
  const full = alarms.filter(({ kind }) => kind === 'noSpace').map(({ memberId }) => memberId);
  const remedy =
    indexCause === undefined
      ? 'Delete data or revoke leases, and writes resume within seconds, or raise --quota-bytes. keelson status ' +
        'tells if a member lacks memory instead'
      : `This member is short of memory: ${indexCause}. Delete keys or revoke leases, and writes ` +
        'resume within seconds, or give the members more memory';
  const message =
    `Storage quota exceeded (NOSPACE alarm on ${full.join(', ')}). ${remedy}. keelson du shows ` +
    'what fills the store. Disarm an alarm that was raised by hand';
  return storeError('STORE_NO_SPACE', message);
}

/** The error under a CORRUPT alarm: the members' states differ, and no majority agrees (S52). */
export function disagreement(verb: 'read' | 'write'): StoreError {
  return storeError(
    'STORE_CORRUPT',
    `Cannot ${verb}: state hashes differ and no majority agrees, or the only member is corrupt ` +
      '(CORRUPT alarm). Replace the corrupt members or restore a backup; see keelson status. ' +
      'keelson snapshot salvage saves what is readable of a stopped member',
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
      return body.isQuotaExempt === true ? 'writes' : effectOfTxn(body.txn);
    default:
      return undefined;
  }
}

/** As in etcd, both branches count, so the verdict is known before the command is proposed. */
function effectOfTxn({ success, failure }: Txn): Effect {
  const effects = [...success, ...failure].map((operation): Effect => {
    if (operation.kind === 'txn') return effectOfTxn(operation.txn);
    if (operation.kind === 'put') return 'grows';
    return operation.kind === 'deleteRange' ? 'writes' : undefined;
  });
  return effects.includes('grows') ? 'grows' : effects.find((effect) => effect !== undefined);
}
