/** Checks a transaction as users write it, and fills in the defaults. */
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  isOptions,
  OBJECT,
  oneOf,
  required,
  show,
  type Rule,
} from '../../base/arguments/check-fields';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { storeError } from '../errors';
import type { Compare, Operation, Revision, Selection, Txn, TxnResult } from '../kv';
import { COMPARES_IN_ALL_MAX, HIGHEST_LIMITS, STORE_LIMITS } from '../limits';
import { BYTES, toBytes, toDeleteTarget, toTarget, type BytesInput, type Target } from './keys';
import {
  ID,
  INTEGER,
  PAGE_RULES,
  withSelection,
  type OrderOptions,
  type PutOptions,
} from './options';
import { inOrder } from './reads';

/** The keys that a comparison or an operation applies to. */
type Keys =
  { readonly key: BytesInput } | { readonly prefix: BytesInput } | { readonly range: Target };

/** A condition on one field, such as `{ key, modRevision: 7 }`. A missing key has 0 as numbers. */
export type CompareInput = Keys & {
  /** `equal` by default. */
  readonly operator?: Compare['operator'];
} & (
    | { readonly value: BytesInput; readonly target?: 'value' }
    | { readonly leaseId: string; readonly target?: 'leaseId' }
    | { readonly version: number }
    | { readonly createRevision: number }
    | { readonly modRevision: number }
    | { readonly target: 'version' | 'createRevision' | 'modRevision'; readonly number: number }
  );

type PutInput = Omit<PutOptions, 'signal'> & {
  readonly kind: 'put';
  readonly key: BytesInput;
  /** Keep the key's lease; the key must exist. */
  readonly ignoreLease?: boolean;
} & (
    | { readonly value: BytesInput; readonly ignoreValue?: boolean }
    | { readonly value?: undefined; readonly ignoreValue: true }
  );

type DeleteInput = Keys & { readonly kind: 'deleteRange'; readonly withPrevious?: boolean };

type ReadInput = Keys &
  OrderOptions & {
    readonly kind: 'range';
    readonly revision?: number;
    readonly limit?: number;
    readonly keysOnly?: boolean;
    readonly countOnly?: boolean;
    readonly selection?: Selection;
  };

/** One operation of a transaction. */
export type OperationInput =
  PutInput | DeleteInput | ReadInput | { readonly kind: 'txn'; readonly txn: TxnInput };

/** If all of `compare` hold, then `success`, else `failure`. Each is empty by default. */
export interface TxnInput {
  readonly compare?: readonly CompareInput[];
  readonly success?: readonly OperationInput[];
  readonly failure?: readonly OperationInput[];
}

type Fields = Readonly<Record<string, unknown>>;

const ARRAY: Rule = { expected: 'an array', accepts: Array.isArray };
const KIND = oneOf('put', 'deleteRange', 'range', 'txn');
const TXN_RULES = { compare: ARRAY, success: ARRAY, failure: ARRAY };
const KEYS_RULES = {
  key: BYTES,
  prefix: BYTES,
  range: {
    expected: 'a key or a range',
    accepts: (value: unknown) => isOptions(value) || BYTES.accepts(value),
  },
};
const TARGETS = ['value', 'leaseId', 'version', 'createRevision', 'modRevision'] as const;
const COMPARE_RULES: Record<string, Rule> = {
  ...KEYS_RULES,
  operator: oneOf('equal', 'notEqual', 'greater', 'less'),
  value: BYTES,
  leaseId: ID,
  version: INTEGER,
  createRevision: INTEGER,
  modRevision: INTEGER,
  target: oneOf(...TARGETS),
  number: INTEGER,
};
const OPERATION_RULES: Record<Operation['kind'], Record<string, Rule>> = {
  put: {
    key: BYTES,
    value: BYTES,
    leaseId: ID,
    withPrevious: BOOLEAN,
    ignoreValue: BOOLEAN,
    ignoreLease: BOOLEAN,
  },
  deleteRange: { ...KEYS_RULES, withPrevious: BOOLEAN },
  range: { ...KEYS_RULES, ...PAGE_RULES, revision: INTEGER, countOnly: BOOLEAN },
  txn: { txn: required(OBJECT) },
};

/** Throws a `TypeError` that starts with the path of the mistake, such as `txn.success[1]`. */
export function toTxn(path: string, txn: TxnInput): Txn {
  return toNestedTxn(path, txn, { operations: 0, compares: 0 }, 0);
}

/** What has been counted of the whole transaction so far. */
type Counts = Record<'operations' | 'compares', number>;

/**
 * Counts before it converts, so that a transaction which no member would take costs no memory. A
 * member applies its own, lower limits.
 */
function toNestedTxn(path: string, txn: TxnInput, counts: Counts, depth: number): Txn {
  const { compare = [], success = [], failure = [] } = checkFields(path, txn, TXN_RULES);
  const { operationsPerTxnMax } = HIGHEST_LIMITS;
  counts.operations += success.length + failure.length;
  counts.compares += compare.length;
  const longest = Math.max(compare.length, success.length, failure.length);
  requireAtMost(operationsPerTxnMax, 'operations', longest);
  requireAtMost(2 * operationsPerTxnMax, 'operations in all its branches', counts.operations);
  requireAtMost(COMPARES_IN_ALL_MAX, 'compares in all', counts.compares);
  requireAtMost(STORE_LIMITS.txnDepthMax, 'levels of nesting', depth);
  const nest: Nest = (own, nested) => toNestedTxn(own, nested, counts, depth + 1);
  // Not `map`, which skips the holes of an array.
  return {
    compare: Array.from(compare, (each, i) => toCompare(`${path}.compare[${i}]`, each)),
    success: Array.from(success, (each, i) => toOperation(`${path}.success[${i}]`, each, nest)),
    failure: Array.from(failure, (each, i) => toOperation(`${path}.failure[${i}]`, each, nest)),
  };
}

type Nest = (path: string, txn: TxnInput) => Txn;

function requireAtMost(limit: number, what: string, count: number): void {
  if (count <= limit) return;
  const message = `Transaction has more than ${limit} ${what}, which no member allows: got ${count}`;
  throw storeError('STORE_TOO_MANY_OPERATIONS', message);
}

/** Checks and converts one comparison. */
export function toCompare(path: string, given: CompareInput): Compare {
  const compare = checkFields<object>(path, given, COMPARE_RULES) as CompareInput;
  const fields: Fields = compare;
  const common = {
    range: toTarget(path, targetOf(path, fields)),
    operator: compare.operator ?? 'equal',
  };
  const target = comparedField(path, fields);
  if (target === 'value') {
    return { ...common, target, value: toBytes(path, 'value', fields['value']) };
  }
  if (target === 'leaseId') {
    checkArgument(path, 'leaseId', fields['leaseId'], ID);
    return { ...common, target, leaseId: fields['leaseId'] as string };
  }
  const number = fields['number'] ?? fields[target];
  checkArgument(path, 'number', number, INTEGER);
  return { ...common, target, number: number as number };
}

/** The `target` of a comparison, or else the one field that it has. */
function comparedField(path: string, fields: Fields): Compare['target'] {
  const named = TARGETS.filter((name) => fields[name] !== undefined || fields['target'] === name);
  const [field, ...others] = named;
  if (field === undefined || others.length > 0) {
    throw new TypeError(`${path}: expected exactly one of ${TARGETS.join(', ')}`);
  }
  if (fields[field] !== undefined && fields['number'] !== undefined) {
    throw new TypeError(`${path}: expected either "${field}" or "number"`);
  }
  return field;
}

function toOperation(path: string, given: OperationInput, nest: Nest): Operation {
  if (!OBJECT.accepts(given)) {
    throw new TypeError(`${path}: expected an operation, but got ${show(given)}`);
  }
  checkArgument(path, 'kind', given.kind, KIND);
  const rules = { kind: KIND, ...OPERATION_RULES[given.kind] };
  const operation = checkFields<object>(path, given, rules) as OperationInput;
  switch (operation.kind) {
    case 'put':
      return toPut(path, operation.key, operation.value, operation);
    case 'deleteRange': {
      const range = toDeleteTarget(path, targetOf(path, operation));
      return { kind: 'deleteRange', range, withPrevious: operation.withPrevious ?? false };
    }
    case 'range':
      return toRead(path, withSelection(path, operation));
    case 'txn':
      return { kind: 'txn', txn: nest(`${path}.txn`, operation.txn) };
  }
}

/** Converts a put whose options are checked. */
export function toPut(
  path: string,
  key: unknown,
  value: unknown,
  options: Partial<PutInput>,
): Operation {
  const { leaseId = NO_ID, withPrevious = false, ignoreValue, ignoreLease } = options;
  return {
    kind: 'put',
    key: toBytes(path, 'key', key),
    value:
      ignoreValue === true && value === undefined ? EMPTY_BYTES : toBytes(path, 'value', value),
    leaseId,
    withPrevious,
    ...(ignoreValue === true && { ignoreValue }),
    ...(ignoreLease === true && { ignoreLease }),
  };
}

function toRead(path: string, read: ReadInput): Operation {
  const { revision = 0, limit = 0, keysOnly = false, countOnly = false } = read;
  const target = targetOf(path, { ...read });
  const [range, selection] = inOrder(path, toTarget(path, target), read);
  return {
    kind: 'range',
    range,
    revision: revision as Revision,
    limit,
    keysOnly,
    countOnly,
    ...(selection !== undefined && { selection }),
  };
}

function targetOf(path: string, { key, prefix, range }: Fields): unknown {
  if ([key, prefix, range].filter((each) => each !== undefined).length !== 1) {
    throw new TypeError(`${path}: expected exactly one of key, prefix, range`);
  }
  return range ?? key ?? { prefix };
}

/** The operations of all branches, at any depth. */
export function operationsOf({ success, failure }: Txn): Operation[] {
  return [...success, ...failure].flatMap((each) =>
    each.kind === 'txn' ? operationsOf(each.txn) : each,
  );
}

/** The keys of the puts that ran. */
export function keysPutBy(txn: Txn, { succeeded, results }: TxnResult): Uint8Array[] {
  return (succeeded ? txn.success : txn.failure).flatMap((each, i) => {
    const own = results[i];
    if (each.kind === 'txn' && own?.kind === 'txn') return keysPutBy(each.txn, own.result);
    return each.kind === 'put' ? [each.key] : [];
  });
}
