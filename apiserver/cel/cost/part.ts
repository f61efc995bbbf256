/** What is known about a subexpression before it runs: its cost, and the size of its value. */
import type { Type } from '../cel-type';
import type { Node } from '../syntax';
import { single, unknownSize, type Size } from './size';

/** A subexpression with its type, estimated cost and size. */
export interface Part {
  readonly node: Node;
  readonly type: Type;
  /** The subexpression's maximum cost, including its operands. */
  readonly cost: number;
  /** Undefined if nothing is known. */
  readonly size: Size | undefined;
  /** The size of each item, if the expression computed the list or map. */
  readonly itemSize?: Size | undefined;
  /** The value's type in the schema; undefined for a computed value. */
  readonly place?: Type | undefined;
}

/** The `place` of a value that the schema does not describe. */
export const nowhere: Type = { name: '', of: [] };

/** The size that a schema allows. */
export function declaredSize(place: Type | undefined): Size | undefined {
  if (place === undefined || place === nowhere) return undefined;
  return { min: 0, max: place.most ?? 0 };
}

/** The place of a list's items or of a map's values. */
export function itemPlace(place: Type): Type {
  return place.of.at(-1) ?? nowhere;
}

/** The place of a map's keys. */
export function keyPlace({ name, of: [key] }: Type): Type {
  return name === 'map' && key !== undefined ? key : nowhere;
}

/** The size of a part, unbounded if it is not known. */
export function sizeOf({ size }: Part): Size {
  return size ?? unknownSize;
}

const scalars: ReadonlySet<string> = new Set([
  'bool',
  'double',
  'duration',
  'int',
  'timestamp',
  'uint',
]);

/** The size of a type's values, if all have the same. */
export function typeSize({ name, of: [item] }: Type): Size | undefined {
  if (name === 'optional' && item !== undefined) return typeSize(item);
  return scalars.has(name) ? single : undefined;
}

/** The value of an integer literal; undefined for any other part. */
export function literalNumber({ node }: Part): number | undefined {
  return node.op === 'value' && typeof node.args === 'bigint' ? Number(node.args) : undefined;
}

/** Like {@link literalNumber}, but a negative literal is zero, as the list extensions count it. */
export function literalCount(part: Part): number | undefined {
  const value = literalNumber(part);
  return value === undefined ? undefined : Math.max(0, value);
}
