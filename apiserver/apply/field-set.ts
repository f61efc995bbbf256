/**
 * Field sets, in the wire format of `metadata.managedFields` (K54), so that reads and writes need
 * no conversion. A set is a tree whose names select:
 *
 *   f:NAME       a field of an object or a key of a map
 *   k:{"a":1}    the list item with these keys
 *   v:"x"        the item of a set
 *   i:0          an item by index (no longer written)
 *
 * A node without children is a member; one with children is also a member if it has the name `.`.
 * The root is never a member, as no manager owns a whole object. Sets are immutable.
 */
import { isJsonObject, parseJsonText, stringifyJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';

/** A set, or the part of one below a field. */
export type FieldSet = JsonObject;

/** A field that is in the set, with none below it. */
export const MEMBER: FieldSet = {};

/** The empty set. It has the same JSON as {@link MEMBER}, but occurs only at the root. */
export const NO_FIELDS: FieldSet = {};

const self = '.';

/** Which fields a set operation keeps, by the operands that contain them. */
interface Rule {
  readonly onlyLeft: boolean;
  readonly onlyRight: boolean;
  readonly both: boolean;
  /** Replaces {@link isMember} for the nodes of the right operand. */
  readonly isRightMember?: (node: FieldSet) => boolean;
}

const unionRule: Rule = { onlyLeft: true, onlyRight: true, both: true };
const differenceRule: Rule = { onlyLeft: true, onlyRight: false, both: false };
const intersectionRule: Rule = { onlyLeft: false, onlyRight: false, both: true };

/** Fields of either set. */
export function union(left: FieldSet, right: FieldSet): FieldSet {
  if (isNothing(left)) return right;
  return isNothing(right) ? left : combineChildren(left, right, unionRule);
}

/** Fields of any of the sets. Joining halves copies a field once per level, not once per set. */
export function unionOfAll(sets: readonly FieldSet[]): FieldSet {
  if (sets.length <= 1) return sets[0] ?? NO_FIELDS;
  const half = sets.length >> 1;
  return union(unionOfAll(sets.slice(0, half)), unionOfAll(sets.slice(half)));
}

/** Fields of `left` that are not in `right`. Descendants of a member of `right` are kept. */
export function difference(left: FieldSet, right: FieldSet): FieldSet {
  return isNothing(right) ? left : combineChildren(left, right, differenceRule);
}

/** Fields of both sets. */
export function intersection(left: FieldSet, right: FieldSet): FieldSet {
  return combineChildren(left, right, intersectionRule);
}

/** Whether a set has no field. */
export function isNothing(set: FieldSet): boolean {
  for (const name in set) if (name !== self) return false;
  return true;
}

/** {@link difference} and {@link intersection} of any number of sets with one other. */
export interface Operand {
  takenFrom(left: FieldSet): FieldSet;
  sharedWith(left: FieldSet): FieldSet;
}

/**
 * Each call costs only the size of `left`. `isNothing` lists all names of a node before it sees the
 * first, so it is asked once for each node of `right`.
 */
export function operandOf(right: FieldSet): Operand {
  if (isNothing(right)) return { takenFrom: (left) => left, sharedWith: () => NO_FIELDS };
  const members = new Map<FieldSet, boolean>();
  const isRightMember = (node: FieldSet): boolean => members.getOrInsertComputed(node, isMember);
  return {
    takenFrom: (left) => combineChildren(left, right, { ...differenceRule, isRightMember }),
    sharedWith: (left) => combineChildren(left, right, { ...intersectionRule, isRightMember }),
  };
}

/** Whether a node below the root is in the set itself, not only something below it. */
export function isMember(node: FieldSet): boolean {
  return self in node || isNothing(node);
}

/** The node of a set below a field; undefined if there is none. */
export function childOf(set: FieldSet, name: string): FieldSet | undefined {
  return set[name] as FieldSet | undefined;
}

/** A node below the root with these children; undefined if there is nothing in it. */
export function nodeOf(children: FieldSet, isItself: boolean): FieldSet | undefined {
  if (isNothing(children)) return isItself ? MEMBER : undefined;
  return isItself ? { [self]: MEMBER, ...children } : children;
}

function combineChildren(left: FieldSet, right: FieldSet, rule: Rule): FieldSet {
  const combined: Record<string, Json> = {};
  for (const name in left) {
    if (name === self) continue;
    const node = combineNodes(childOf(left, name), childOf(right, name), rule);
    if (node !== undefined) combined[name] = node;
  }
  if (!rule.onlyRight) return combined;
  for (const name in right) {
    if (name !== self && !(name in left)) combined[name] = right[name] ?? MEMBER;
  }
  return combined;
}

function combineNodes(
  left: FieldSet | undefined,
  right: FieldSet | undefined,
  rule: Rule,
): FieldSet | undefined {
  if (right === undefined) return rule.onlyLeft ? left : undefined;
  if (left === undefined) return rule.onlyRight ? right : undefined;
  const isLeft = isMember(left);
  const isRight = (rule.isRightMember ?? isMember)(right);
  const isIn = isLeft ? (isRight ? rule.both : rule.onlyLeft) : isRight && rule.onlyRight;
  return nodeOf(combineChildren(left, right, rule), isIn);
}

/** The name of a list item with these keys: sorted, so that equal items have equal names. */
export function keyName(keys: readonly (readonly [name: string, value: Json])[]): string {
  const sorted = keys.length === 1 ? keys : keys.toSorted(([a], [b]) => (a < b ? -1 : 1));
  const members = sorted.map(([name, value]) => `${JSON.stringify(name)}:${stringifyJson(value)}`);
  return `k:{${members.join(',')}}`;
}

/** The name of an item of a set. */
export function valueName(value: Json): string {
  return `v:${stringifyJson(value)}`;
}

/**
 * Validates a field set from a client or the store and normalizes its names; undefined if it is
 * invalid. As in Kubernetes, names with an unknown prefix are skipped for forward compatibility.
 */
export function readFieldSet(value: Json | undefined): FieldSet | undefined {
  if (!isJsonObject(value)) return undefined;
  const set: Record<string, Json> = {};
  let isAsSent = true;
  for (const name in value) {
    const known = name === self ? self : readName(name);
    if (known === 'invalid') return undefined;
    const node = known === self ? MEMBER : readFieldSet(value[name]);
    if (node === undefined) return undefined;
    if (known !== name || node !== value[name]) isAsSent = false;
    if (known !== 'unknown') set[known] = node;
  }
  return isAsSent ? value : set;
}

function readName(name: string): string {
  if (name.startsWith('f:')) return name;
  if (name[1] !== ':') return 'invalid';
  const rest = name.slice(2);
  if (name[0] === 'i') return /^-?\d+$/.test(rest) ? name : 'invalid';
  if (name[0] !== 'k' && name[0] !== 'v') return 'unknown';
  const parsed = parseJsonText(rest);
  if (parsed.kind === 'invalid') return 'invalid';
  if (name[0] === 'v') return valueName(parsed.value);
  if (!isJsonObject(parsed.value)) return 'invalid';
  return keyName(Object.entries(parsed.value).map(([key, each]) => [key, each ?? null]));
}

/** All fields of a set as readable paths, such as `.spec.containers[name="a"].image`. */
export function* pathsOf(set: FieldSet, prefix = ''): Generator<string> {
  const names = Object.keys(set)
    .filter((name) => name !== self)
    .sort();
  const nodes = names.map((name) => ({
    text: prefix + elementText(name),
    node: childOf(set, name) ?? MEMBER,
  }));
  for (const { text, node } of nodes) if (isMember(node)) yield text;
  for (const { text, node } of nodes) yield* pathsOf(node, text);
}

/** One step of a path. */
export function elementText(name: string): string {
  const rest = name.slice(2);
  if (name.startsWith('f:')) return `.${rest}`;
  if (name.startsWith('v:')) return `[=${rest}]`;
  if (name.startsWith('i:')) return `[${rest}]`;
  const parsed = parseJsonText(rest);
  const keys = parsed.kind === 'parsed' && isJsonObject(parsed.value) ? parsed.value : {};
  const texts = Object.entries(keys).map(([key, each]) => `${key}=${stringifyJson(each ?? null)}`);
  return `[${texts.join(',')}]`;
}
