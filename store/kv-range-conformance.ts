/**
 * The part of `kv-conformance.ts` for etcd's range and put semantics: sorting, revision bounds,
 * limit and count, revisions in errors, `ignoreValue` and `ignoreLease`. Each list is repeated as a
 * transaction operation, which must return the same result.
 */
import type { Test } from 'tap';
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import { KeelsonError } from '../base/error';
import { NO_ID } from '../base/encoding/hex-id';
import type { KeyValue, Operation, Revision, Selection, Txn, TxnKv } from './kv';
import { STORE_LIMITS } from './limits';
import type { WithKv } from './test-support/with-kv';

const ALL = { start: new Uint8Array(0), end: undefined };
const LATEST = 0 as Revision;
type Put = Extract<Operation, { kind: 'put' }>;

/** Runs the range and put subtests, each on a fresh store. */
export async function rangeConformance(withKv: WithKv): Promise<void> {
  await withKv('a list is sorted and bounded as in etcd, the count is whole', sortedLists);
  const isCut = 'cuts answers by their size';
  await withKv('a sorted list above the response limit has its first pairs', longLists, isCut);
  const isNamed = 'names revisions in failures';
  await withKv('failures name the current and the compact revision', failures, isNamed);
  await withKv('a put may keep the value or the lease of its key (S20)', keepingPuts);
  await withKv('transactions nest as deep as they may have operations (S25)', deepTransactions);
}

interface Row {
  readonly selection: Selection;
  readonly limit?: number;
  readonly keys: string;
  readonly more?: boolean;
}

const at = (revision: number): Revision => revision as Revision;

/** The store has a=3 (create 2, mod 6, version 2), b=2 (3), c=1 (4), d=2 (5). */
const ROWS: readonly Row[] = [
  { selection: {}, keys: 'abcd' },
  { selection: { order: 'ascending' }, limit: 2, keys: 'ab', more: true },
  { selection: { order: 'descending' }, keys: 'dcba' },
  { selection: { order: 'descending' }, limit: 3, keys: 'dcb', more: true },
  { selection: { sortBy: 'key', order: 'descending' }, limit: 4, keys: 'dcba' },
  { selection: { sortBy: 'value', order: 'ascending' }, keys: 'cbda' },
  { selection: { sortBy: 'value', order: 'descending' }, limit: 2, keys: 'ab', more: true },
  { selection: { sortBy: 'version', order: 'ascending' }, keys: 'bcda' },
  { selection: { sortBy: 'version', order: 'descending' }, limit: 4, keys: 'abcd' },
  { selection: { sortBy: 'createRevision', order: 'descending' }, limit: 1, keys: 'd', more: true },
  { selection: { sortBy: 'modRevision', order: 'ascending' }, limit: 3, keys: 'bcd', more: true },
  { selection: { sortBy: 'modRevision', order: 'descending' }, keys: 'adcb' },
  { selection: { maxModRevision: at(4) }, keys: 'bc' },
  { selection: { minModRevision: at(4) }, limit: 2, keys: 'ac', more: true },
  { selection: { minModRevision: at(4), maxCreateRevision: at(4) }, limit: 2, keys: 'ac' },
  { selection: { minCreateRevision: at(3), maxModRevision: at(3) }, keys: 'b' },
  { selection: { minCreateRevision: at(9) }, limit: 1, keys: '' },
  { selection: { sortBy: 'value', minModRevision: at(1) }, limit: 2, keys: 'cb', more: true },
  // Without order or bounds, only the first limit + 1 keys are sorted.
  { selection: { sortBy: 'value' }, keys: 'cbda' },
  { selection: { sortBy: 'value' }, limit: 1, keys: 'b', more: true },
  { selection: { sortBy: 'value' }, limit: 2, keys: 'cb', more: true },
];

async function sortedLists(t: Test, kv: TxnKv): Promise<void> {
  for (const pair of ['a3', 'b2', 'c1', 'd2', 'a3'] as const) {
    await put(kv, { key: utf8(pair.slice(0, 1)), value: utf8(pair.slice(1)) });
  }
  for (const { selection, limit = 0, keys, more = false } of ROWS) {
    const name = `${JSON.stringify(selection)} limit ${limit}`;
    const list = await kv.list(ALL, { selection, limit, withCount: true });
    t.same([names(list.keyValues), list.more, list.count], [keys, more, 4], name);
    const rest = { revision: LATEST, keysOnly: false, countOnly: false };
    const { results } = await kv.txn({
      compare: [],
      success: [{ kind: 'range', range: ALL, limit, selection, ...rest }],
      failure: [],
    });
    const { keyValues } = list;
    t.same(results, [{ kind: 'range', keyValues, more, count: 4 }], 'in a transaction too');
  }
  const past = await kv.list(ALL, { revision: at(3), selection: { order: 'descending' } });
  t.equal(names(past.keyValues), 'ba', 'at an older revision');
  const bare = { keysOnly: true, selection: { sortBy: 'value', order: 'ascending' } } as const;
  const { keyValues } = await kv.list(ALL, bare);
  t.equal(names(keyValues), 'cbda', 'by values that are not asked for');
  t.ok(keyValues.every(({ value }) => value.length === 0));
}

async function longLists(t: Test, kv: TxnKv): Promise<void> {
  const value = new Uint8Array(STORE_LIMITS.listBytesMax / 4);
  for (const key of 'abcdef') await put(kv, { key: utf8(key), value });
  const selection = { sortBy: 'modRevision', order: 'descending' } as const;
  const list = await kv.list(ALL, { selection, withCount: true });
  t.same([names(list.keyValues), list.more, list.count], ['fedc', true, 6]);
  const short = await kv.list(ALL, { selection, keysOnly: true });
  t.same([names(short.keyValues), short.more], ['fedcba', false]);
}

async function failures(t: Test, kv: TxnKv): Promise<void> {
  for (const key of 'abc') await put(kv, { key: utf8(key), value: utf8('') });
  await kv.compact(at(3));
  const details = { currentRevision: 4, compactRevision: 3 };
  const read = { kind: 'range', range: ALL, limit: 0, keysOnly: false, countOnly: false } as const;
  for (const [code, revision] of [
    ['STORE_COMPACTED', at(2)],
    ['STORE_FUTURE_REVISION', at(5)],
  ] as const) {
    const txn = { compare: [], success: [{ ...read, revision }], failure: [] };
    const requests = [
      kv.get(utf8('a'), { revision }),
      kv.list(ALL, { revision }),
      kv.count(ALL, { revision }),
      kv.compact(revision),
      kv.txn(txn),
    ];
    await Promise.all(requests.map((failing) => t.rejects(failing, { code, details })));
  }
}

async function keepingPuts(t: Test, kv: TxnKv): Promise<void> {
  const { leaseId } = await kv.grantLease(60);
  const key = utf8('a');
  await put(kv, { key, value: utf8('1'), leaseId });
  const none = new Uint8Array(0);
  const kept = await put(kv, { key, value: none, ignoreValue: true, ignoreLease: true });
  t.match(kept, { kind: 'put', previous: { modRevision: 2 } });
  t.match((await kv.get(key)).keyValue, { value: utf8('1'), version: 2, leaseId });
  await put(kv, { key, value: utf8('2'), ignoreLease: true });
  t.match((await kv.get(key)).keyValue, { value: utf8('2'), version: 3, leaseId });
  await put(kv, { key, value: none, ignoreValue: true });
  t.match((await kv.get(key)).keyValue, { value: utf8('2'), version: 4, leaseId: NO_ID });
  const refused = async (code: string, wrong: Pick<Put, 'key' | 'value'> & Partial<Put>) => {
    const error = await put(kv, wrong).catch((error: unknown) => error);
    t.equal(error instanceof KeelsonError && error.code, code);
  };
  await refused('STORE_KEY_NOT_FOUND', { key: utf8('x'), value: none, ignoreValue: true });
  await refused('STORE_KEY_NOT_FOUND', { key: utf8('x'), value: none, ignoreLease: true });
  await refused('STORE_INVALID', { key, value: utf8('3'), ignoreValue: true });
  await refused('STORE_INVALID', { key, value: none, leaseId, ignoreLease: true });
  t.equal(await kv.currentRevision(), 5, 'what is refused changes nothing');
}

async function deepTransactions(t: Test, kv: TxnKv): Promise<void> {
  const { operationsPerTxnMax } = STORE_LIMITS;
  let txn: Txn = { compare: [], success: [], failure: [] };
  for (let i = 0; i < operationsPerTxnMax; i++) txn = { ...txn, success: [{ kind: 'txn', txn }] };
  t.ok((await kv.txn(txn)).succeeded);
  const tooDeep = kv.txn({ ...txn, success: [{ kind: 'txn', txn }] });
  await t.rejects(tooDeep, { code: 'STORE_TOO_MANY_OPERATIONS', message: /got 129/ });
}

/** Puts unconditionally, and returns the previous state. */
async function put(kv: TxnKv, given: Pick<Put, 'key' | 'value'> & Partial<Put>): Promise<unknown> {
  const operation = { kind: 'put', leaseId: NO_ID, withPrevious: true, ...given } as const;
  const { results } = await kv.txn({ compare: [], success: [operation], failure: [] });
  return results[0];
}

function names(keyValues: readonly KeyValue[]): string {
  return keyValues.map(({ key }) => fromUtf8(key)).join('');
}
