/** Bugs in the move to a newer storage format, and in the writes that a full store accepts. */
import { test, type Mutant } from './mutant';

const GATE = 'store/replica/format-gate.ts';
const WRITES = 'store/replica/proposals/client-writes.ts';
const EXEMPTION = 'apiserver/storage/quota-exemption.ts';

function mutant(name: string, rule: string, [file, old, next]: [string, string, string]): Mutant {
  const killer = test(file === EXEMPTION ? 'apiserver/full-store' : 'store/replica/format-gate');
  return { name: `format: ${name}`, rule, patches: [{ file, old, new: next }], killers: [killer] };
}

/** The gate, the hold and the quota exemption. */
export const FORMAT_MUTANTS: readonly Mutant[] = [
  mutant('a holding member announces the latest', 'S60', [
    'store/replica/join-parts.ts',
    'announcedFormat(config, state)',
    'announcedFormat({ ...config, holdFormat: false }, state)',
  ]),
  mutant('a member ignores its own hold', 'S60', [
    GATE,
    'if (accepted < format)',
    'if (!isOwn && accepted < format)',
  ]),
  mutant('the announcement of a member that is down counts', 'S60', [
    GATE,
    '(isConnected ? id : [])',
    'id',
  ]),
  mutant('a member that lags decides', 'S60', [WRITES, '    await catchUp();\n', '']),
  mutant('the exemption is logged without an alarm', 'S59', [
    WRITES,
    `hasAlarm(alarms, 'noSpace') && `,
    '',
  ]),
  mutant('a renewal moves the cluster', 'S59', [
    WRITES,
    `if (attempt.quotaExemption === 'deletion') return`,
    'return',
  ]),
  mutant('an exempt entry leaves the state as it is', 'S59', [
    'store/state/apply/stage-batch.ts',
    '? DELETION_SCHEMA_VERSION : 0',
    '? 0 : 0',
  ]),
  mutant('a large request passes the gate', 'S25', [WRITES, 'isLargeTxn(body.txn)', 'false']),
  mutant('a step of a deletion may add any amount', 'S59', [EXEMPTION, '= 4 * 1024', '= Infinity']),
  mutant('small steps add up without limit', 'S59', [EXEMPTION, '= 16 * 1024', '= Infinity']),
];
