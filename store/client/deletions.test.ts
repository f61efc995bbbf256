/** Whether a client's own transaction has ended its lock. Only then may it ignore the loss. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { Operation, OperationResult, Revision, Txn, TxnResult } from '../kv';
import { hasDeleted } from './lock';

const KEY = utf8('lock');
const remove = (key: string): Operation => ({
  kind: 'deleteRange',
  range: { key: utf8(key) },
  withPrevious: false,
});
const removed = (deleted: number): OperationResult => ({
  kind: 'deleteRange',
  deleted,
  previous: [],
});
const txnOf = (success: Operation, failure: Operation): Txn => ({
  compare: [],
  success: [success],
  failure: [failure],
});
const resultOf = (succeeded: boolean, only: OperationResult): TxnResult => ({
  succeeded,
  revision: 2 as Revision,
  results: [only],
});

t.test('a delete counts if its branch ran, its range has the key, and it found a key', (t) => {
  const cases: readonly (readonly [Txn, TxnResult, expected: boolean])[] = [
    [txnOf(remove('lock'), remove('other')), resultOf(true, removed(1)), true],
    [txnOf(remove('lock'), remove('other')), resultOf(true, removed(0)), false],
    [txnOf(remove('lock'), remove('other')), resultOf(false, removed(1)), false],
    [txnOf(remove('other'), remove('lock')), resultOf(false, removed(1)), true],
  ];
  for (const [txn, result, expected] of cases) {
    t.equal(hasDeleted(txn, result, KEY), expected);
    t.equal(hasDeleted(txn, result, undefined), false, 'a lease without a key');
    const outer = txnOf({ kind: 'txn', txn }, remove('other'));
    t.equal(hasDeleted(outer, resultOf(true, { kind: 'txn', result }), KEY), expected, 'nested');
  }
  t.end();
});
