/** The store's types with a string in place of each byte array, one character for each byte. */
import type { CommandBody, CommandResult } from '../../../store/command';
import type * as kv from '../../../store/kv';

/** `T` as JSON can hold it. */
export type Plain<T> = T extends Uint8Array
  ? string
  : T extends number
    ? number
    : T extends object
      ? { readonly [Name in keyof T]: Plain<T[Name]> }
      : T;

type Modelled =
  | 'put'
  | 'deleteRange'
  | 'txn'
  | 'compact'
  | 'leaseGrant'
  | 'leaseRevoke'
  | 'leaseExpire'
  | 'alarm'
  | 'auth'
  | 'memberMove'
  | 'openSession';

export type Command = Plain<Extract<CommandBody, { kind: Modelled }>>;
export type Result =
  | Plain<Extract<CommandResult, { kind: Modelled | 'member' }>>
  | { readonly kind: 'failed'; readonly revision: number; readonly error: string };
export type Pair = Plain<kv.KeyValue>;
export type Range = Plain<kv.KeyRange>;
export type RangeOrKey = Plain<kv.Compare['range']>;
export type Event = Plain<kv.WatchEvent>;
export type Selection = Plain<kv.Selection>;
export type Compare = Plain<kv.Compare>;
export type Operation = Plain<kv.Operation>;
export type OperationResult = Plain<kv.OperationResult>;
export type Txn = Plain<kv.Txn>;

export const MEMBER_ID = '0000000000000001';
export const NO_LEASE = '0000000000000000';
export const ALL: Range = { start: '', end: undefined };

const BYTE_FIELDS = ['key', 'value', 'start', 'end'];

/** A copy with `change` applied to each string and number, which also gets the field's name. */
export function mapLeaves(
  item: unknown,
  change: (leaf: unknown, name: string) => unknown,
  name = '',
): unknown {
  if (Array.isArray(item)) return item.map((each) => mapLeaves(each, change, name));
  const isLeaf = typeof item !== 'object' || item instanceof Uint8Array || item instanceof Error;
  if (isLeaf || item === null) return change(item, name);
  const defined = Object.entries(item).filter(([, each]) => each !== undefined);
  return Object.fromEntries(
    defined.map(([field, each]) => [field, mapLeaves(each, change, field)]),
  );
}

/** The store's form of a plain value. */
export function toBytes<T>(plain: Plain<T>): T {
  return mapLeaves(plain, (leaf, name) =>
    typeof leaf === 'string' && BYTE_FIELDS.includes(name) ? Buffer.from(leaf, 'latin1') : leaf,
  ) as T;
}

/** The plain form of a value, without undefined fields. An error becomes its code. */
export function toPlain<T>(item: T): Plain<T> {
  return mapLeaves(item, (leaf) => {
    if (leaf instanceof Error) return Reflect.get(leaf, 'code') as unknown;
    return leaf instanceof Uint8Array ? Buffer.from(leaf).toString('latin1') : leaf;
  }) as Plain<T>;
}
