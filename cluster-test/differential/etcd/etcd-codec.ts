/**
 * Converts the store's operations and responses to and from the JSON of etcd's gateway: bytes are
 * base64, 64-bit numbers are strings, and zero or empty fields are omitted.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type {
  Compare,
  KeyRange,
  KeyValue,
  Operation,
  OperationResult,
  Revision,
  Selection,
  Txn,
  TxnResult,
  WatchEvent,
} from '../../../store';

/** A message of the gateway. */
export type Json = Readonly<Record<string, unknown>>;

const OPERATORS = { equal: 'EQUAL', notEqual: 'NOT_EQUAL', greater: 'GREATER', less: 'LESS' };
const ORDERS = { ascending: 'ASCEND', descending: 'DESCEND' };
const TARGETS = {
  key: 'KEY',
  version: 'VERSION',
  createRevision: 'CREATE',
  modRevision: 'MOD',
  value: 'VALUE',
  leaseId: 'LEASE',
} as const;
const NUMBERS = {
  version: 'version',
  createRevision: 'create_revision',
  modRevision: 'mod_revision',
} as const;

/** A lease id in etcd's form: the same 64 bits as a decimal number. */
export function leaseToJson(leaseId: string): string {
  return BigInt(`0x${leaseId}`).toString();
}

/** The inverse of `leaseToJson`; an absent lease is `NO_ID`. */
export function leaseFromJson(lease: unknown): string {
  return lease === undefined
    ? NO_ID
    : BigInt(lease as string)
        .toString(16)
        .padStart(16, '0');
}

/** `key` and `range_end`. `\0` stands for both the start and the end of the key space. */
export function rangeToJson(range: KeyRange | { readonly key: Uint8Array }): Json {
  if ('key' in range) return { key: base64(range.key) };
  const zero = Uint8Array.of(0);
  return {
    key: base64(range.start.length === 0 ? zero : range.start),
    range_end: base64(range.end ?? zero),
  };
}

/** The request message of an operation. */
export function operationToJson(operation: Operation): Json {
  switch (operation.kind) {
    case 'put': {
      const { key, value, leaseId, withPrevious, ignoreValue, ignoreLease } = operation;
      return {
        key: base64(key),
        value: base64(value),
        lease: leaseToJson(leaseId),
        prev_kv: withPrevious,
        ignore_value: ignoreValue,
        ignore_lease: ignoreLease,
      };
    }
    case 'deleteRange':
      return { ...rangeToJson(operation.range), prev_kv: operation.withPrevious };
    case 'range': {
      const { range, revision, limit, keysOnly, countOnly, selection = {} } = operation;
      const options = { revision, limit, keys_only: keysOnly, count_only: countOnly };
      return { ...rangeToJson(range), ...options, ...selectionToJson(selection) };
    }
    case 'txn':
      return txnToJson(operation.txn);
  }
}

function selectionToJson({ sortBy = 'key', order, ...bounds }: Selection): Json {
  return {
    sort_target: TARGETS[sortBy],
    sort_order: order === undefined ? 'NONE' : ORDERS[order],
    min_mod_revision: bounds.minModRevision,
    max_mod_revision: bounds.maxModRevision,
    min_create_revision: bounds.minCreateRevision,
    max_create_revision: bounds.maxCreateRevision,
  };
}

const MEMBERS = { put: 'put', deleteRange: 'delete_range', range: 'range', txn: 'txn' } as const;

function txnToJson({ compare, success, failure }: Txn): Json {
  const branch = (operations: readonly Operation[]): Json[] =>
    operations.map((each) => ({ [`request_${MEMBERS[each.kind]}`]: operationToJson(each) }));
  return {
    compare: compare.map(compareToJson),
    success: branch(success),
    failure: branch(failure),
  };
}

function compareToJson(compare: Compare): Json {
  const { range, operator, target } = compare;
  const common = { ...rangeToJson(range), result: OPERATORS[operator], target: TARGETS[target] };
  switch (compare.target) {
    case 'value':
      return { ...common, value: base64(compare.value) };
    case 'leaseId':
      return { ...common, lease: leaseToJson(compare.leaseId) };
    default:
      return { ...common, [NUMBERS[compare.target]]: String(compare.number) };
  }
}

/** The current revision in a response's header. */
export function headerRevision(answer: Json): Revision {
  return numberOf((answer['header'] as Json | undefined)?.['revision']) as Revision;
}

/** Decodes the response to an operation of this kind. */
export function resultFromJson(kind: Operation['kind'], answer: Json): OperationResult {
  switch (kind) {
    case 'put':
      return { kind, previous: optionalPair(answer['prev_kv']) };
    case 'deleteRange': {
      const previous = listOf(answer['prev_kvs']).map(pairFromJson);
      return { kind, deleted: numberOf(answer['deleted']), previous };
    }
    case 'range':
      return {
        kind,
        keyValues: listOf(answer['kvs']).map(pairFromJson),
        more: answer['more'] === true,
        count: numberOf(answer['count']),
      };
    case 'txn':
      return { kind, result: txnFromJson(answer) };
  }
}

function txnFromJson(answer: Json): TxnResult {
  const kinds = Object.keys(MEMBERS) as Operation['kind'][];
  const results = listOf(answer['responses']).map((response) => {
    const kind = kinds.find((each) => `response_${MEMBERS[each]}` in response);
    if (kind === undefined) throw new Error(`Cannot read an answer: ${JSON.stringify(response)}`);
    return resultFromJson(kind, response[`response_${MEMBERS[kind]}`] as Json);
  });
  return { revision: headerRevision(answer), succeeded: answer['succeeded'] === true, results };
}

/** Decodes a watch event. */
export function eventFromJson(event: Json): WatchEvent {
  return {
    kind: event['type'] === 'DELETE' ? 'delete' : 'put',
    keyValue: pairFromJson(event['kv'] as Json),
    previous: optionalPair(event['prev_kv']),
  };
}

function optionalPair(json: unknown): KeyValue | undefined {
  return json === undefined ? undefined : pairFromJson(json as Json);
}

function pairFromJson(json: Json): KeyValue {
  return {
    key: bytesOf(json['key']),
    value: bytesOf(json['value']),
    createRevision: numberOf(json['create_revision']) as Revision,
    modRevision: numberOf(json['mod_revision']) as Revision,
    version: numberOf(json['version']),
    leaseId: leaseFromJson(json['lease']),
  };
}

/** Decodes and sorts the keys of a lease, which etcd returns unordered. */
export function keysFromJson(json: unknown): readonly Uint8Array[] {
  return ((json ?? []) as readonly string[]).map(bytesOf).sort((a, b) => Buffer.compare(a, b));
}

/** Decodes a repeated field, which is absent if empty. */
export function listOf(json: unknown): readonly Json[] {
  return (json ?? []) as readonly Json[];
}

/** Decodes a 64-bit number, which is absent if zero. */
export function numberOf(json: unknown): number {
  return Number(json ?? 0);
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

function bytesOf(json: unknown): Uint8Array {
  return json === undefined ? EMPTY_BYTES : Uint8Array.from(Buffer.from(json as string, 'base64'));
}
