/** Checks a transaction as users write it, and fills in the defaults. */
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  isOptions,
  oneOf,
  required,
  show,
  type Rule,
} from '../../base/arguments/check-fields';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Compare, Operation, Revision, Selection, Txn } from '../kv';
import { BYTES, toBytes, toDeleteTarget, toTarget, type BytesInput, type Target } from './keys';
import { checkSelection, ID, INTEGER, PAGE_RULES, PUT_RULES, type PutOptions } from './options';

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

type PutInput = PutOptions & {
  readonly kind: 'put';
  readonly key: BytesInput;
  /** Keep the key's lease; the key must exist. */
  readonly ignoreLease?: boolean;
} & (
    | { readonly value: BytesInput; readonly ignoreValue?: boolean }
    | { readonly value?: undefined; readonly ignoreValue: true }
  );

type DeleteInput = Keys & { readonly kind: 'deleteRange'; readonly withPrevious?: boolean };

type ReadInput = Keys & {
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
const OBJECT: Rule = { expected: 'an object', accepts: isOptions };
const KIND = oneOf('put', 'deleteRange', 'range', 'txn');
const KEYS_RULES = {
  key: BYTES,
  prefix: BYTES,
  range: { expected: 'a key or a range', accepts: (it) => isOptions(it) || BYTES.accepts(it) },
} satisfies Record<string, Rule>;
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
  put: { key: BYTES, value: BYTES, ...PUT_RULES, ignoreValue: BOOLEAN, ignoreLease: BOOLEAN },
  deleteRange: { ...KEYS_RULES, withPrevious: BOOLEAN },
  range: { ...KEYS_RULES, ...PAGE_RULES, revision: INTEGER, countOnly: BOOLEAN },
  txn: { txn: required(OBJECT) },
};

/** Throws a `TypeError` that starts with the path of the mistake, such as `txn.success[1]`. */
export function toTxn(path: string, txn: TxnInput): Txn {
  checkFields(path, txn, { compare: ARRAY, success: ARRAY, failure: ARRAY });
  const { compare = [], success = [], failure = [] } = txn;
  // Not `map`, which skips the holes of an array.
  return {
    compare: Array.from(compare, (each, i) => toCompare(`${path}.compare[${i}]`, each)),
    success: Array.from(success, (each, i) => toOperation(`${path}.success[${i}]`, each)),
    failure: Array.from(failure, (each, i) => toOperation(`${path}.failure[${i}]`, each)),
  };
}

function toCompare(path: string, compare: CompareInput): Compare {
  const fields: Fields = compare;
  checkFields(path, fields, COMPARE_RULES);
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
  const number = fields[target] ?? fields['number'];
  checkArgument(path, 'number', number, INTEGER);
  return { ...common, target, number: number as number };
}

/** The one field that a comparison names, directly or as its `target`. */
function comparedField(path: string, fields: Fields): Compare['target'] {
  const [field, ...others] = TARGETS.filter(
    (name) => fields[name] !== undefined || fields['target'] === name,
  );
  if (field === undefined || others.length > 0) {
    throw new TypeError(`${path}: expected exactly one of ${TARGETS.join(', ')}`);
  }
  if (fields[field] !== undefined && fields['number'] !== undefined) {
    throw new TypeError(`${path}: expected either "${field}" or "number"`);
  }
  return field;
}

function toOperation(path: string, operation: OperationInput): Operation {
  if (!OBJECT.accepts(operation)) {
    throw new TypeError(`${path}: expected an operation, but got ${show(operation)}`);
  }
  checkArgument(path, 'kind', operation.kind, KIND);
  checkFields<object>(path, operation, { kind: KIND, ...OPERATION_RULES[operation.kind] });
  switch (operation.kind) {
    case 'put':
      return toPut(path, operation);
    case 'deleteRange': {
      const range = toDeleteTarget(path, targetOf(path, operation));
      return { kind: 'deleteRange', range, withPrevious: operation.withPrevious ?? false };
    }
    case 'range':
      return toRead(path, operation);
    case 'txn':
      return { kind: 'txn', txn: toTxn(`${path}.txn`, operation.txn) };
  }
}

/** Converts a put whose options are checked. */
export function toPut(path: string, put: PutInput): Operation {
  const { key, value, leaseId = NO_ID, withPrevious = false, ignoreValue, ignoreLease } = put;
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
  const { revision = 0, limit = 0, keysOnly = false, countOnly = false, selection } = read;
  checkSelection(path, selection);
  return {
    kind: 'range',
    range: toTarget(path, targetOf(path, read)),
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
