/**
 * The functions and operators of CEL in Kubernetes, by signature. The type checker uses the
 * signatures, and calls use them to choose among the overloads of a name.
 */
import { addressFunctions } from './library/addresses';
import { authorizerFunctions } from './library/authorizer';
import { formatFunctions } from './library/formats';
import { listFunctions } from './library/lists';
import { operators, undeclaredOperators } from './library/operators';
import { optionalFunctions } from './library/optionals';
import { patternFunctions } from './library/patterns';
import { quantityFunctions } from './library/quantities';
import { standardFunctions } from './library/standard';
import { stringFunctions } from './library/strings';
import { timeFunctions } from './library/times';
import { urlFunctions } from './library/urls';
import { versionFunctions } from './library/versions';
import { parseSignature, type Signature } from './cel-type';
import type { Node } from './syntax';
import type { Library } from './values';

/** One overload of a function, with its implementation. */
export interface Overload extends Signature {
  /** Undefined for a special form, whose operands are not simply evaluated and passed. */
  readonly run: Library[string] | undefined;
}

const SPECIAL_FORMS = [
  '_?_:_(bool, A, A): A',
  '_==_(A, A): bool',
  '_!=_(A, A): bool',
  '@in(A, list<A>): bool',
  '@in(A, map<A, B>): bool',
  '_[_](list<A>, int): A',
  '_[_](map<A, B>, A): B',
  '_[_](optional<list<A>>, int): optional<A>',
  '_[_](optional<map<A, B>>, A): optional<B>',
  '_[?_](list<A>, int): optional<A>',
  '_[?_](optional<list<A>>, int): optional<A>',
  '_[?_](map<A, B>, A): optional<B>',
  '_[?_](optional<map<A, B>>, A): optional<B>',
  'optional<A>.or(optional<A>): optional<A>',
  'optional<A>.orValue(A): A',
  'cel::@mapInsert(map<A, B>, A, B): map<A, B>',
  'cel::@mapInsert(map<A, B>, map<A, B>): map<A, B>',
];

function byName(...libraries: readonly Partial<Library>[]): ReadonlyMap<string, Overload[]> {
  const overloads = new Map<string, Overload[]>();
  for (const [text, run] of libraries.flatMap((library) => Object.entries(library))) {
    const signature = parseSignature(text);
    overloads.getOrInsert(signature.name, []).push({ ...signature, run });
  }
  return overloads;
}

const declared = byName(
  Object.fromEntries(SPECIAL_FORMS.map((text) => [text, undefined])),
  operators,
  standardFunctions,
  optionalFunctions,
  stringFunctions,
  patternFunctions,
  listFunctions,
  timeFunctions,
  quantityFunctions,
  urlFunctions,
  addressFunctions,
  versionFunctions,
  formatFunctions,
  authorizerFunctions,
);
const undeclared = byName(undeclaredOperators);

/** The names of all functions and operators; those of methods start with a dot. */
export function functionNames(): readonly string[] {
  return [...declared.keys()];
}

/** The overloads that the checker knows under a name. */
export function declaredOverloads(name: string): readonly Overload[] {
  return declared.get(name) ?? [];
}

/** The overloads that a call can reach at run time, where methods and functions are the same. */
export function allOverloads(name: string): readonly Overload[] {
  const other = name.startsWith('.') ? name.slice(1) : `.${name}`;
  return [...declaredOverloads(name), ...declaredOverloads(other), ...(undeclared.get(name) ?? [])];
}

/** A function call's name and arguments; a method's receiver comes first. */
export interface Call {
  readonly name: string;
  readonly args: readonly Node[];
}

/** The call that a node is; methods are named with a leading dot. */
export function callOf(node: Node): Call | undefined {
  if (node.op === 'call') return { name: node.args[0], args: node.args[1] };
  if (node.op !== 'rcall') return undefined;
  const [name, receiver, args] = node.args;
  // `ip.isCanonical(x)` is one name, but `ip.startsWith(x)` is a method of a variable `ip`.
  const whole = receiver.op === 'id' ? `${receiver.args}.${name}` : '';
  return declared.has(whole)
    ? { name: whole, args }
    : { name: `.${name}`, args: [receiver, ...args] };
}
