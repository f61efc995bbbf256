/**
 * Types of CEL values, as far as a schema knows them. Signatures of functions are written in them:
 * `list<A>.indexOf(A): int`, where one capital letter stands for any type.
 */

/** A CEL type, with the fields and size limit that its schema declares. */
export interface Type {
  /** `int`, `list`, `object`, `dyn` for anything, or the letter of a parameter. */
  readonly name: string;
  /** The item type of a list or optional, or the key and value types of a map. */
  readonly of: readonly Type[];
  /** The full name of an object type. Objects with different ones do not fit each other. */
  readonly id?: string;
  /** The types of an object's fields. */
  readonly fields?: ReadonlyMap<string, Type>;
  /** The maximum number of characters, items or entries in the schema; unused for other types. */
  readonly most?: number;
}

/** Builds a type from its name and type parameters. */
export function typeNamed(name: string, ...of: readonly Type[]): Type {
  return { name, of };
}

/** The dynamic type, which fits any value. */
export const dyn = typeNamed('dyn');

/** The type of a part with an error. It fits everything, so that one mistake is reported once. */
export const errorType = typeNamed('!error!');

/** Builds an object type from its full name and its fields, which it does not copy. */
export function objectType(id: string, fields: ReadonlyMap<string, Type>): Type {
  return { name: 'object', of: [], id, fields };
}

/** Whether two types are exactly the same. */
export function isSameType(a: Type, b: Type): boolean {
  if (a === b) return true;
  if (a.name !== b.name || a.id !== b.id || a.of.length !== b.of.length) return false;
  return a.of.every((each, i) => isSameType(each, b.of[i] ?? dyn));
}

/** A function's name, parameter types and result type. */
export interface Signature {
  /** Has a leading dot for a method, whose receiver is then the first parameter. */
  readonly name: string;
  readonly parameters: readonly Type[];
  readonly result: Type;
}

/**
 * Reads a signature: `name(int, string): bool`, `string.name(): list<string>`, or
 * `sets::name(list<A>): bool` for a name with a dot.
 */
export function parseSignature(text: string): Signature {
  const match = /^(?:([^(]*?>|[^(.]+)(\.))?([^(]+)\((.*)\): (.+)$/.exec(text);
  const [, receiver = '', dot = '', name = '', parameters = '', result = ''] = match ?? [];
  const given = splitTypes(parameters).map(parseType);
  return {
    name: dot + name.replace('::', '.'),
    parameters: dot === '' ? given : [parseType(receiver), ...given],
    result: parseType(result),
  };
}

function parseType(text: string): Type {
  const [, name = text, of = ''] = /^([^<]+)<(.*)>$/.exec(text) ?? [];
  return typeNamed(name, ...splitTypes(of).map(parseType));
}

/** Splits at commas that are outside angle brackets. */
function splitTypes(text: string): readonly string[] {
  return text === '' ? [] : text.split(/, (?![^<]*>)/);
}

const FULL_NAMES: ReadonlyMap<string, string> = new Map([
  ['null', 'null_type'],
  ['optional', 'optional_type'],
  ['duration', 'google.protobuf.Duration'],
  ['timestamp', 'google.protobuf.Timestamp'],
  ['ip', 'net.IP'],
  ['cidr', 'net.CIDR'],
  ['url', 'kubernetes.URL'],
  ['quantity', 'kubernetes.Quantity'],
  ['semver', 'kubernetes.Semver'],
  ['format', 'kubernetes.NamedFormat'],
  ...['Authorizer', 'PathCheck', 'GroupCheck', 'ResourceCheck', 'Decision'].map(
    (name) => [name, `kubernetes.authorization.${name}`] as const,
  ),
]);

/** The name that `type(x)` has for a type, or for a kind of value. */
export function fullTypeName(name: string): string {
  return FULL_NAMES.get(name) ?? name;
}

/** The type as the checker's errors show it. */
export function typeText(type: Type): string {
  const isShort = (name: string): boolean => ['null', 'duration', 'timestamp'].includes(name);
  return textWith(type, (name) => (isShort(name) ? name : fullTypeName(name)));
}

/** The type with full names throughout. */
export function fullTypeText(type: Type): string {
  return textWith(type, fullTypeName);
}

function textWith({ name, id, of }: Type, nameOf: (name: string) => string): string {
  const parameters = of.map((each) => textWith(each, nameOf)).join(', ');
  return (id ?? nameOf(name)) + (of.length === 0 ? '' : `(${parameters})`);
}

const NAMED_TYPES: readonly Type[] = [
  ...['bool', 'bytes', 'double', 'int', 'uint', 'string', 'null', 'type'].map(parseType),
  ...['duration', 'timestamp', 'ip', 'cidr', 'list<dyn>', 'map<dyn, dyn>'].map(parseType),
  typeNamed('optional'),
];

/** The types that expressions can name, as in `type(x) == int`. */
export const typesByName: ReadonlyMap<string, Type> = new Map(
  NAMED_TYPES.map((type) => [fullTypeName(type.name), type]),
);
