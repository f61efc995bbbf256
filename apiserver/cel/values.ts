/** CEL values, mostly as JavaScript values: integers are bigints, doubles are numbers. */

/** The run-time value of an expression. */
export type CelValue =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | Unsigned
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

/** An unsigned integer of 64 bits. */
export interface Unsigned {
  readonly kind: 'uint';
  readonly value: bigint;
}

/** A list. A schema may be attached with `withSchema`. */
export type CelList = readonly CelValue[];

/** A map, or an object of a schema. */
export interface CelMap {
  readonly kind: 'map';
  /** Set if a constructor such as `Object.spec{}` made it. */
  readonly typeName?: string;
  readonly keys: readonly CelValue[];
  get(key: CelValue): CelValue | undefined;
  /** Set if a schema describes it. */
  readonly schema?: MapSchema;
}

/** How a schema changes the behaviour of a list or map. */
export interface SchemaView {
  /** The value as plain JSON: without formats, escaped names and list types. */
  plain(): CelValue;
}

/** What a schema says about a map or an object. */
export interface MapSchema extends SchemaView {
  /** False for a field that is only preserved. Expressions cannot select it, but it is compared. */
  declares(key: CelValue): boolean;
  /** Whether a field that is null here equals one that is null in another object. */
  readonly hasNullEquality: boolean;
}

/** A point in time, in nanoseconds since 1970. */
export interface Instant {
  readonly kind: 'timestamp';
  readonly nanos: bigint;
  /** The offset from UTC that it was written with, which only its text shows. */
  readonly offsetMinutes: number;
}

/** A duration, in nanoseconds. */
export interface Duration {
  readonly kind: 'duration';
  readonly nanos: bigint;
}

/** A quantity of Kubernetes, in billionths. */
export interface QuantityValue {
  readonly kind: 'quantity';
  readonly nanos: bigint;
  /** The power of ten that Kubernetes stores beside the digits. Some results depend on it. */
  readonly scale: number;
  /** Whether Kubernetes stores the digits in an int64. */
  readonly isCompact: boolean;
  /** Whether the quantity is a result of `add` or `sub`. */
  readonly isComputed: boolean;
}

/** A value parsed from a string. Two are equal if their canonical strings are. */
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
  /** The address as one number. */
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

/** A named string format. */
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
  readonly fieldSelector?: string;
  readonly labelSelector?: string;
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

/** The run-time error of an expression. */
export class EvaluationError extends Error {
  override readonly name = 'EvaluationError';

  /** Has no stack trace, which is slow to capture: a loop may ignore one error for each item. */
  constructor(message: string) {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    super(message);
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** The error of an operator for operands that it does not take. */
export function noSuchOverload(): EvaluationError {
  return new EvaluationError('no such overload');
}

/** Counts work, and throws when the budget is exceeded. */
export type Spend = (cost: number) => void;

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

/** Whether a value is of a kind that has no counterpart in JavaScript. */
export function isKind<Kind extends Tagged['kind']>(
  value: CelValue,
  kind: Kind,
): value is Extract<Tagged, { readonly kind: Kind }> {
  return kindOf(value) === kind;
}

type Tagged = Extract<CelValue, { readonly kind: string }>;

/** The optional that holds a value, or none. */
export function optionalOf(value: CelValue | undefined): Optional {
  return value === undefined ? none : { kind: 'optional', value };
}

/** Whether a value is a map, or an object of a schema. */
export function isMap(value: CelValue): value is CelMap {
  return kindOf(value) === 'map';
}

/** cel-go: scanning a string costs a tenth of its length. */
export function textCost(value: CelValue): number {
  return typeof value === 'string' || value instanceof Uint8Array ? value.length / 10 : 0;
}

/** The code of a library function. It is called only with arguments that fit its signature. */
export type Implementation = (...args: never[]) => CelValue;

/** A function that counts its own work, which may exceed the size of its arguments. */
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

export function characterCount(text: string): number {
  if (!/[\ud800-\udbff]/.test(text)) return text.length;
  let count = 0;
  for (let i = 0; i < text.length; count++) i += (text.codePointAt(i) ?? 0) > 0xffff ? 2 : 1;
  return count;
}
