/** Values of CEL, most as JavaScript has them: integers are bigints, doubles are numbers. */

/** Any value. */
export type CelValue =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | CelList
  | CelMap
  | Instant
  | Duration
  | QuantityValue
  | Url
  | Address
  | Network
  | SemanticVersion
  | TextFormat
  | TypeName
  | AccessCheck
  | AccessDecision
  | Optional;

/** A list. */
export type CelList = readonly CelValue[];

/** A map, or an object of a schema. */
export interface CelMap {
  readonly kind: 'map';
  /** Set if a constructor such as `Object.spec{}` made it. */
  readonly typeName?: string;
  readonly keys: readonly CelValue[];
  get(key: CelValue): CelValue | undefined;
}

/** A point in time, in nanoseconds since 1970. */
export interface Instant {
  readonly kind: 'timestamp';
  readonly nanos: bigint;
}

/** A length of time. */
export interface Duration {
  readonly kind: 'duration';
  readonly nanos: bigint;
}

/** A quantity of Kubernetes, in billionths. */
export interface QuantityValue {
  readonly kind: 'quantity';
  readonly nanos: bigint;
}

/** What was read from a text that has one form; two are equal if that text is. */
interface Parsed<Kind extends string> {
  readonly kind: Kind;
  readonly text: string;
}

/** A URL, or an absolute path. */
export interface Url extends Parsed<'url'> {
  readonly scheme: string;
  readonly host: string;
  readonly path: string;
  readonly query: string;
}

/** An address of IPv4 or IPv6. */
export interface Address extends Parsed<'ip'> {
  readonly family: 4 | 6;
  /** Its bits as one number. */
  readonly bits: bigint;
}

/** An address with the length of its network's prefix. */
export interface Network extends Parsed<'cidr'> {
  readonly address: Address;
  readonly length: number;
}

/** A version like `1.2.3-rc.1`. */
export interface SemanticVersion extends Parsed<'semver'> {
  readonly numbers: readonly [major: bigint, minor: bigint, patch: bigint];
  readonly prerelease: readonly string[];
}

/** A format that texts can have, by its name. */
export type TextFormat = Parsed<'format'>;

/** What `type(x)` gives. */
export interface TypeName {
  readonly kind: 'type';
  readonly name: string;
}

/** What an authorization check is about: a path or a resource. */
export interface AccessQuery {
  /** Checked in place of the request's user. */
  readonly serviceAccount?: { readonly namespace: string; readonly name: string };
  readonly path?: string;
  readonly group?: string;
  readonly resource?: string;
  readonly subresource?: string;
  readonly namespace?: string;
  readonly name?: string;
}

/** `authorizer`, or a check that is being built from it. */
export interface AccessCheck {
  readonly kind: 'Authorizer' | 'PathCheck' | 'GroupCheck' | 'ResourceCheck';
  readonly query: AccessQuery;
  readonly decide: (query: AccessQuery, verb: string) => AccessDecision;
  readonly requestResource?: AccessCheck;
}

/** The result of an authorization check. */
export interface AccessDecision {
  readonly kind: 'Decision';
  readonly isAllowed: boolean;
  readonly reason: string;
  /** Empty unless the authorizer failed. */
  readonly error: string;
}

/** A value that may be missing. */
export interface Optional {
  readonly kind: 'optional';
  readonly value: CelValue | undefined;
}

/** The missing value. */
export const none: Optional = { kind: 'optional', value: undefined };

/** Why an expression has no value. */
export class EvaluationError extends Error {
  override readonly name = 'EvaluationError';
}

/** Counts what is done; throws when it is too much. */
export type Spend = (cost: number) => void;

/** Whether a value is a list. */
export function isList(value: CelValue): value is CelList {
  return Array.isArray(value);
}

/** The name of a value's type. */
export function kindOf(value: CelValue): string {
  switch (typeof value) {
    case 'bigint':
      return 'int';
    case 'number':
      return 'double';
    case 'string':
      return 'string';
    case 'boolean':
      return 'bool';
    default:
      if (value === null) return 'null';
      if (isList(value)) return 'list';
      return value instanceof Uint8Array ? 'bytes' : value.kind;
  }
}

/** Lists of a schema that are sets or maps, with what tells their items apart. */
const keyed = new WeakMap<CelList, KeyOf>();

/** What an item of a set or map is known by. */
type KeyOf = (item: CelValue) => string;

/** Makes a list a set, or a map by these fields of its items: their order says nothing. */
export function withKeys(list: CelList, fields?: readonly string[]): CelList {
  keyed.set(list, (item) => {
    if (fields === undefined || !isMap(item)) return scalarText(item);
    return fields.map((field) => scalarText(item.get(field) ?? null)).join('\0');
  });
  return list;
}

function scalarText(value: CelValue): string {
  if (typeof value !== 'object' || value === null) return `${typeof value} ${String(value)}`;
  if ('nanos' in value) return `${value.kind} ${String(value.nanos)}`;
  if (value instanceof Uint8Array) return `bytes ${value.join(' ')}`;
  throw new EvaluationError('listSet operations are only supported on lists of scalar values');
}

/**
 * One list after the other. To a set or map only what is new is added, and an item of the second
 * takes the place of the one with its key.
 */
export function joinLists(first: CelList, second: CelList): CelList {
  const keyOf = keyed.get(first);
  if (keyOf === undefined) return [...first, ...second];
  const items = new Map([...first, ...second].map((item) => [keyOf(item), item]));
  const joined = [...items.values()];
  keyed.set(joined, keyOf);
  return joined;
}

/** Whether a value is a map, or an object of a schema. */
export function isMap(value: CelValue): value is CelMap {
  return kindOf(value) === 'map';
}

/** cel-go: going through a text costs a tenth of its length. */
export function textCost(value: CelValue): number {
  return typeof value === 'string' || value instanceof Uint8Array ? value.length / 10 : 0;
}

/** Whether two values say the same. */
export function equals(a: CelValue, b: CelValue, spend: Spend): boolean {
  const isSame = a === b;
  // cel-go: lists that are the same cost a tenth of their length.
  spend((isSame ? 0.1 : 1) + textCost(a));
  if (isSame) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) {
    // An integer and a double can be the same number.
    return isNumber(a) && isNumber(b) && a == b;
  }
  if (isList(a) || isList(b)) return isList(a) && isList(b) && equalLists(a, b, spend);
  if (a instanceof Uint8Array || b instanceof Uint8Array) {
    if (!(a instanceof Uint8Array && b instanceof Uint8Array)) return false;
    return a.length === b.length && a.every((byte, at) => byte === b[at]);
  }
  if (a.kind === 'map' && b.kind === 'map') {
    const { keys } = a;
    if (keys.length !== b.keys.length) return false;
    return keys.every((key) => same(a.get(key), b.get(key), spend));
  }
  if (a.kind === 'optional' && b.kind === 'optional') return same(a.value, b.value, spend);
  if (a.kind === 'type' && b.kind === 'type') return a.name === b.name;
  if ('nanos' in a && 'nanos' in b) return a.kind === b.kind && a.nanos === b.nanos;
  return 'text' in a && 'text' in b && a.kind === b.kind && a.text === b.text;
}

function isNumber(value: CelValue): value is bigint | number {
  return typeof value === 'bigint' || typeof value === 'number';
}

function same(a: CelValue | undefined, b: CelValue | undefined, spend: Spend): boolean {
  return a === undefined || b === undefined ? a === b : equals(a, b, spend);
}

function equalLists(a: CelList, b: CelList, spend: Spend): boolean {
  if (a.length !== b.length) return false;
  const keyOf = keyed.get(a);
  if (keyOf === undefined) return a.every((item, at) => same(item, b[at], spend));
  spend(a.length + b.length);
  const items = new Map(b.map((item) => [keyOf(item), item]));
  return a.every((item) => same(item, items.get(keyOf(item)), spend));
}

/** An entry of a map. */
export type CelEntry = readonly [key: CelValue, value: CelValue];

/** A map that an expression made; of two values for one key the last one counts. */
export function mapOf(entries: readonly CelEntry[]): CelMap {
  const found = new Map(entries.map((entry) => [keyText(entry[0]), entry]));
  const keys = [...found.values()].map(([key]) => key);
  return { kind: 'map', keys, get: (key) => found.get(keyText(key))?.[1] };
}

/** The same for entries that come one by one: there a key must not come twice. */
export function mapOfUnique(entries: readonly CelEntry[]): CelMap {
  const seen = new Set<string>();
  for (const [key] of entries) {
    const text = keyText(key);
    if (seen.has(text)) {
      const shown = typeof key === 'string' ? key : text;
      throw new EvaluationError(`insert failed: key ${shown} already exists`);
    }
    seen.add(text);
  }
  return mapOf(entries);
}

function keyText(key: CelValue): string {
  if (typeof key === 'string') return `s${key}`;
  if (isNumber(key) || typeof key === 'boolean') return String(key);
  throw new EvaluationError(`unsupported key type: ${kindOf(key)}`);
}

/** A function that its signature protects from arguments of other types. */
export type Implementation = (...args: never[]) => CelValue;

/** A function that counts its steps, since they are more than the length of what it is given. */
export interface Metered {
  readonly metered: (spend: Spend) => Implementation;
}

/**
 * Functions by their signatures, which `cel-type.ts` reads. Two colons stand for a dot in a name:
 * `sets::contains(list<A>, list<A>): bool` is no method.
 */
export type Library = Readonly<Record<string, Implementation | Metered>>;

/** The characters of a text, which are what sizes and positions count, not UTF-16 units. */
export function charactersOf(text: string): readonly string[] {
  return Array.from(text);
}
