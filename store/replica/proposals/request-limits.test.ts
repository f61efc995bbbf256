/** Which requests a member rejects before it proposes them, and what it says of their outcome. */
import t from 'tap';
import { EMPTY_BYTES, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Compare, Operation, Revision, Txn } from '../../kv';
import { HIGHEST_LIMITS, STORE_LIMITS } from '../../limits';
import { checkMemberBytes, checkTxnLimits, requestLimitsOf } from './request-limits';

const key = utf8('a');
const LONG_KEY = new Uint8Array(STORE_LIMITS.keyBytesMax + 1);
const PUT = { kind: 'put', key, value: key, leaseId: NO_ID, withPrevious: false } as const;
const DELETE = { kind: 'deleteRange', range: { key }, withPrevious: false } as const;
const READ = {
  kind: 'range',
  range: { key },
  revision: 0 as Revision,
  limit: 0,
  keysOnly: false,
  countOnly: false,
} as const;
const IS_UNLEASED: Compare = {
  range: { key },
  operator: 'equal',
  target: 'leaseId',
  leaseId: NO_ID,
};

const txnOf = (parts: Partial<Txn>): Txn => ({ compare: [], success: [], failure: [], ...parts });
const nested = (txn: Txn): Operation => ({ kind: 'txn', txn });
const codeOf = (txn: Txn) => checkTxnLimits(txn, requestLimitsOf(), {})?.code;

t.test('an invalid part is found in either branch, and in a nested transaction', (t) => {
  const branches: readonly (readonly [readonly Operation[], code?: string])[] = [
    [[PUT, READ]],
    [[DELETE, DELETE]],
    [[{ ...PUT, key: new Uint8Array(STORE_LIMITS.keyBytesMax) }]],
    [[{ ...PUT, ignoreValue: true, value: EMPTY_BYTES, ignoreLease: true }]],
    [[{ ...PUT, key: LONG_KEY }], 'STORE_TOO_LARGE'],
    [[{ ...DELETE, range: { key: LONG_KEY } }], 'STORE_TOO_LARGE'],
    [[{ ...READ, range: { key: LONG_KEY } }], 'STORE_TOO_LARGE'],
    [[{ ...PUT, leaseId: 'lease' }], 'STORE_INVALID'],
    [[{ ...PUT, ignoreValue: true }], 'STORE_INVALID'],
    [[{ ...PUT, ignoreLease: true, leaseId: '00000000000000aa' }], 'STORE_INVALID'],
    [[PUT, PUT], 'STORE_INVALID'],
    [[PUT, DELETE], 'STORE_INVALID'],
    [[DELETE, PUT], 'STORE_INVALID'],
  ];
  const cases: readonly (readonly [Txn, code: string | undefined])[] = [
    ...branches.map(([success, code]) => [txnOf({ success }), code] as const),
    ...branches.map(([failure, code]) => [txnOf({ failure }), code] as const),
    [txnOf({ compare: [IS_UNLEASED] }), undefined],
    [txnOf({ compare: [{ ...IS_UNLEASED, leaseId: 'lease' }] }), 'STORE_INVALID'],
    [txnOf({ compare: [{ ...IS_UNLEASED, range: { key: LONG_KEY } }] }), 'STORE_TOO_LARGE'],
  ];
  for (const [txn, code] of cases) {
    const outer = [txnOf({ success: [nested(txn)] }), txnOf({ failure: [nested(txn)] })];
    t.strictSame([txn, ...outer].map(codeOf), [code, code, code]);
  }
  t.end();
});

t.test('only a repeat that another member could have taken has an unknown outcome', (t) => {
  const highest = HIGHEST_LIMITS.requestBytesMax;
  t.equal(checkMemberBytes(10, 10, { isRepeat: true }), undefined);
  t.equal(checkMemberBytes(11, 10, {})?.code, 'STORE_TOO_LARGE');
  t.equal(checkMemberBytes(highest, 10, { isRepeat: true })?.code, 'STORE_SESSION_EXPIRED');
  t.equal(checkMemberBytes(highest + 1, 10, { isRepeat: true })?.code, 'STORE_TOO_LARGE');
  t.end();
});
