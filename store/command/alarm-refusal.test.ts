/** Which commands each alarm rejects (S27, S52). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { AlarmKind } from '../alarm';
import type { Operation, Revision } from '../kv';
import { refusedByAlarms } from './alarm-refusal';
import type { CommandBody } from './command';

const key = utf8('a');
const range = { start: key, end: undefined };
const PUT = { kind: 'put', key, value: key, leaseId: NO_ID, withPrevious: false } as const;
const DELETE = { kind: 'deleteRange', range, withPrevious: false } as const;
const READ = {
  kind: 'range',
  range,
  revision: 0 as Revision,
  limit: 0,
  keysOnly: false,
  countOnly: false,
} as const;
const txn = (success: Operation[], failure: Operation[] = []) =>
  ({ kind: 'txn', txn: { compare: [], success, failure } }) as const;

t.test('NOSPACE rejects what grows and CORRUPT every write, wherever it is nested', (t) => {
  const GROWS = ['STORE_NO_SPACE', 'STORE_CORRUPT'];
  const WRITES = [undefined, 'STORE_CORRUPT'];
  const READS = [undefined, undefined];
  const cases: readonly (readonly [CommandBody, codes: readonly unknown[]])[] = [
    [PUT, GROWS],
    [DELETE, WRITES],
    [txn([]), READS],
    [txn([READ], [txn([READ])]), READS],
    [txn([READ, DELETE]), WRITES],
    [txn([READ], [txn([READ, DELETE])]), WRITES],
    [txn([DELETE, READ, PUT]), GROWS],
    [txn([DELETE], [txn([], [PUT])]), GROWS],
    [{ ...txn([PUT]), isQuotaExempt: true }, WRITES],
    [{ kind: 'compact', revision: 1 as Revision }, READS],
  ];
  for (const [body, codes] of cases) {
    const codeUnder = (kind: AlarmKind) => refusedByAlarms([{ kind, memberId: NO_ID }], body)?.code;
    t.strictSame([codeUnder('noSpace'), codeUnder('corrupt')], codes);
    t.equal(refusedByAlarms([], body), undefined);
  }
  t.end();
});
