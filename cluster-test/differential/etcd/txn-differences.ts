/**
 * The known differences of transactions. None is taken on trust: each names a related request,
 * without the cause of the difference, to which both stores must then respond alike. That also
 * keeps their states equal. store/DETAILS.md lists them for users.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KeyValue, Revision } from '../../../store';
import { COMPARE_RESULTS, COMPARE_TARGETS, KV } from '../../../store/etcd/proto';
import { toBytes } from './request';
import type { CompareCase, OperationCase, TxnCase } from './txn-grammar';

/** A response or a refusal, as comparable text. */
export interface Reply {
  readonly text: string;
  /** Absent for a refusal. */
  readonly revision?: number;
}

/** The two stores, their pairs before the request, and etcd's version. */
export interface Stores {
  readonly keelson: (request: TxnCase) => Promise<Reply>;
  readonly etcd: (request: TxnCase) => Promise<Reply>;
  readonly pairs: readonly KeyValue[];
  readonly version: string;
}

/** Two replies that must be equal, and the known differences that were set aside to get them. */
export interface Explained {
  readonly keelson: Reply;
  readonly etcd: Reply;
  readonly known: readonly string[];
}

const DUPLICATE = /duplicate key/;
const UNREADABLE = /^refused 11: .*required revision/;
const MISSING = /^refused .*(key|lease) not found/;
const AFTER_ALL_KEYS = toBytes('\xff\xff\xff');

/** Sends a request to etcd, given keelson's reply to it. */
export async function askExplained(
  request: TxnCase,
  keelson: Reply,
  stores: Stores,
): Promise<Explained> {
  if (DUPLICATE.test(keelson.text)) return askAboutDuplicate(request, keelson, stores);
  const known: string[] = [];
  let sent = request;
  const change = (name: string, rewritten: TxnCase): void => {
    if (Buffer.compare(encode(rewritten), encode(sent)) !== 0) known.push(name);
    sent = rewritten;
  };
  // etcd's API defines a negative revision as the latest, but rejects it within a transaction.
  change('a negative revision', mapOperations(sent, withoutNegativeRevision));
  // etcd orders lease IDs as signed numbers, and keelson's apply as unsigned ones.
  change('the order of negative lease IDs', withUnsignedLeases(sent, stores.pairs));
  const etcd = await stores.etcd(sent);
  // Up to 3.5, etcd checks all puts before all reads. 3.6 checks them in order, as keelson does.
  if (
    UNREADABLE.test(keelson.text) &&
    MISSING.test(etcd.text) &&
    /^3\.[45]\./.test(stores.version)
  ) {
    known.push('a failing read before a failing put');
    return { keelson: await stores.keelson(mapOperations(sent, atLatestRevision)), etcd, known };
  }
  return { keelson, etcd, known };
}

/**
 * A key changes once per transaction (S21). etcd means to check that too, but takes a deletion up
 * to the end of all keys for an empty one, and does not hold the puts of a nested transaction
 * against the deletions of a later one. So it must find the duplicate once the ends are spelled
 * out, in this order of the operations or in the reverse. Nothing that it accepts may be applied.
 */
async function askAboutDuplicate(
  request: TxnCase,
  keelson: Reply,
  stores: Stores,
): Promise<Explained> {
  const closed = mapOperations(request, withClosedEnd);
  const attempts = [
    { known: [], sent: request },
    { known: ['a put within a deletion of all later keys'], sent: closed },
    { known: ['a nested put before a nested deletion'], sent: reversed(closed) },
  ];
  for (const { known, sent } of attempts) {
    const replies = await Promise.all(untakenBranches(sent).map(stores.etcd));
    const refusals = replies.filter(({ revision }) => revision === undefined);
    const etcd = refusals.find(({ text }) => !DUPLICATE.test(text)) ?? refusals[0];
    if (etcd !== undefined) return { keelson, etcd, known };
  }
  return { keelson, etcd: { text: 'accepted' }, known: [] };
}

/** Each branch in a transaction of the same size that checks it, but does not take it. */
function untakenBranches({ compare = [], success = [], failure = [] }: TxnCase): TxnCase[] {
  const keys = compare.length > 0 ? compare.map(({ key }) => key) : [AFTER_ALL_KEYS];
  const length = Math.max(success.length, failure.length);
  return [success, failure].map((branch) => ({
    compare: keys.map((key) => constant(key, false)),
    success: branch,
    failure: Array.from({ length }, () => ({ requestRange: { key: AFTER_ALL_KEYS } })),
  }));
}

function encode(request: TxnCase): Uint8Array {
  return KV.txn.request.encode(request);
}

function constant(key: Uint8Array | undefined, holds: boolean): CompareCase {
  const result = holds ? COMPARE_RESULTS.GREATER : COMPARE_RESULTS.LESS;
  return { key, result, target: COMPARE_TARGETS.VERSION, version: -1 };
}

/** Replaces each comparison whose result depends on the sign of a lease ID by that result. */
function withUnsignedLeases(request: TxnCase, pairs: readonly KeyValue[]): TxnCase {
  const rewrite = (compare: CompareCase): CompareCase => {
    const { target, result, key, leaseId = NO_ID } = compare;
    const isOrder = result === COMPARE_RESULTS.GREATER || result === COMPARE_RESULTS.LESS;
    if (target !== COMPARE_TARGETS.LEASE || !isOrder) return compare;
    const found = pairs.filter((pair) => covers(compare, pair.key)).map((pair) => pair.leaseId);
    const holds = (numberOf: (id: string) => bigint): boolean =>
      (found.length > 0 ? found : [NO_ID]).every((id) =>
        result === COMPARE_RESULTS.LESS
          ? numberOf(id) < numberOf(leaseId)
          : numberOf(id) > numberOf(leaseId),
      );
    const unsigned = holds((id) => BigInt(`0x${id}`));
    const signed = holds((id) => BigInt.asIntN(64, BigInt(`0x${id}`)));
    return unsigned === signed ? compare : constant(key, unsigned);
  };
  return mapTxns(request, (txn) => ({ ...txn, compare: txn.compare?.map(rewrite) }));
}

function covers({ key = AFTER_ALL_KEYS, rangeEnd }: CompareCase, other: Uint8Array): boolean {
  const order = Buffer.compare(other, key);
  if (rangeEnd === undefined || rangeEnd.length === 0) return order === 0;
  return order >= 0 && (isOpen(rangeEnd) || Buffer.compare(other, rangeEnd) < 0);
}

function withoutNegativeRevision(operation: OperationCase): OperationCase {
  return (operation.requestRange?.revision ?? 0) < 0 ? atLatestRevision(operation) : operation;
}

function atLatestRevision(operation: OperationCase): OperationCase {
  const { requestRange } = operation;
  return requestRange ? { requestRange: { ...requestRange, revision: 0 as Revision } } : operation;
}

function withClosedEnd(operation: OperationCase): OperationCase {
  const deletion = operation.requestDeleteRange;
  if (deletion?.rangeEnd === undefined || !isOpen(deletion.rangeEnd)) return operation;
  return { requestDeleteRange: { ...deletion, rangeEnd: AFTER_ALL_KEYS } };
}

function isOpen(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

function reversed(request: TxnCase): TxnCase {
  return mapTxns(request, ({ compare, success, failure }) => ({
    compare,
    success: success?.toReversed(),
    failure: failure?.toReversed(),
  }));
}

function mapOperations(request: TxnCase, map: (each: OperationCase) => OperationCase): TxnCase {
  return mapTxns(request, (txn) => ({
    ...txn,
    success: txn.success?.map(map),
    failure: txn.failure?.map(map),
  }));
}

/** Maps a transaction and all that are nested in it. */
function mapTxns(request: TxnCase, map: (txn: TxnCase) => TxnCase): TxnCase {
  const nested = (each: OperationCase): OperationCase =>
    each.requestTxn ? { requestTxn: mapTxns(each.requestTxn, map) } : each;
  const { success, failure } = request;
  return map({ ...request, success: success?.map(nested), failure: failure?.map(nested) });
}
