/**
 * Derives the type of a transaction's results from its operations. Only their kinds are inferred,
 * so a misspelled field of an operation is still a compile error.
 */
import type { OperationResult, TxnResult } from '../kv';
import type { CompareInput, OperationInput, TxnInput } from './txn';

type AnyResult = OperationResult<Buffer>;

/** The kinds of a branch's operations, in order. */
export type Kinds = readonly OperationInput['kind'][];

/** The second form keeps `kind` a literal in what a callback returns, as that of `map`. */
type Operations<Branch extends Kinds> =
  | readonly [...{ [I in keyof Branch]: OperationInput & { readonly kind: Branch[I] } }]
  | readonly OperationInput[];

/** The fields of this kind. `kind` itself stays open, so code that tests for any kind compiles. */
type Result<Kind> = AnyResult & FieldsOf<Extract<AnyResult, { readonly kind: Kind }>>;
type FieldsOf<Each> = Each extends unknown ? Omit<Each, 'kind'> : never;

/** Open-ended, so that code that reads any index compiles too. */
type Results<Branch extends Kinds> = readonly [
  ...{ [I in keyof Branch]: Result<Branch[I]> },
  ...AnyResult[],
];

/** A transaction whose branches have these kinds of operations. */
export interface TxnOfKinds<Success extends Kinds, Failure extends Kinds> extends Pick<
  TxnInput,
  'compare'
> {
  readonly success?: Operations<Success>;
  readonly failure?: Operations<Failure>;
}

/** A transaction without comparisons. With `undefined` alone, `map` would widen an `operator`. */
export interface PlainTxn<Success extends Kinds> extends TxnOfKinds<Success, Kinds> {
  readonly compare?: readonly CompareInput[] & { readonly length: 0 };
}

/** The result of a transaction that is known to have run this branch. */
export interface PlainResult<Branch extends Kinds> extends TxnResult<Buffer> {
  readonly results: Results<Branch>;
}

/** The result of a transaction with comparisons. `succeeded` tells the branch. */
export type BranchedResult<Success extends Kinds, Failure extends Kinds> =
  | (PlainResult<Success> & { readonly succeeded: true })
  | (PlainResult<Failure> & { readonly succeeded: false });
