/**
 * The functions and operators that expressions have in Kubernetes, each by its signature: checks
 * go by it before anything runs, and calls choose by it among functions of one name.
 */
import { addressFunctions } from './library/addresses';
import { authorizerFunctions } from './library/authorizer';
import { formatFunctions } from './library/formats';
import { listFunctions } from './library/lists';
import { operators } from './library/operators';
import { optionalFunctions } from './library/optionals';
import { patternFunctions } from './library/patterns';
import { quantityFunctions } from './library/quantities';
import { standardFunctions } from './library/standard';
import { stringFunctions } from './library/strings';
import { timeFunctions } from './library/times';
import { urlFunctions } from './library/urls';
import { versionFunctions } from './library/versions';
import {
  accepts,
  dyn,
  parseSignature,
  resolved,
  typeNamed,
  type Bindings,
  type Signature,
  type Type,
} from './cel-type';
import type { Node } from './syntax';
import {
  EvaluationError,
  isList,
  kindOf,
  textCost,
  type CelValue,
  type Library,
  type Spend,
} from './values';

interface Overload extends Signature {
  readonly run: Library[string];
}

const overloads = new Map<string, Overload[]>();
for (const library of [
  ...[operators, standardFunctions, optionalFunctions, stringFunctions, patternFunctions],
  ...[listFunctions, timeFunctions, quantityFunctions, urlFunctions, addressFunctions],
  ...[versionFunctions, formatFunctions],
  authorizerFunctions,
]) {
  for (const [text, run] of Object.entries(library)) {
    const signature = parseSignature(text);
    const found = overloads.get(signature.name) ?? [];
    found.push({ ...signature, run });
    overloads.set(signature.name, found);
  }
}

/** Whether there is a function of this name, with whatever arguments. */
export function isFunction(name: string): boolean {
  return overloads.has(name);
}

/** The functions of a name that take arguments of these types, with what each gives for them. */
export function overloadsFor(name: string, types: readonly Type[]): readonly Signature[] {
  return (overloads.get(name) ?? []).flatMap((overload) => {
    const bindings = bindingsFor(overload, types);
    return bindings === undefined
      ? []
      : [{ ...overload, result: resolved(overload.result, bindings) }];
  });
}

/** What a function's parameters stand for; undefined if it does not take such arguments. */
function bindingsFor({ parameters }: Signature, types: readonly Type[]): Bindings | undefined {
  const bindings: Bindings = new Map();
  if (parameters.length !== types.length) return undefined;
  return parameters.every((each, i) => accepts(each, types[i] ?? dyn, bindings))
    ? bindings
    : undefined;
}

/** What calls of a name have chosen, by the kinds of their arguments. */
interface Choice {
  readonly kinds: readonly string[];
  readonly overload: Overload | undefined;
}

const choices = new Map<string, Choice[]>();

function choose(name: string, args: readonly CelValue[]): Choice {
  const known = choices.get(name) ?? [];
  for (const choice of known) {
    const { kinds } = choice;
    if (kinds.length === args.length && args.every((arg, i) => kindOf(arg) === kinds[i])) {
      return choice;
    }
  }
  const kinds = args.map(kindOf);
  const types = kinds.map((kind) => typeNamed(kind));
  const overload = overloads.get(name)?.find((each) => bindingsFor(each, types) !== undefined);
  const choice = { kinds, overload };
  choices.set(name, [...known, choice]);
  return choice;
}

/** Calls the function that fits the arguments. */
export function callFunction(name: string, args: readonly CelValue[], spend: Spend): CelValue {
  const { kinds, overload } = choose(name, args);
  if (overload === undefined) {
    throw new EvaluationError(`no such overload: ${name}(${kinds.join(', ')})`);
  }
  spend(costOf(name, args));
  const { run } = overload;
  const implementation = typeof run === 'function' ? run : run.metered(spend);
  return implementation(...(args as never[]));
}

/** A call of a function: its name and what it is given; a method's object comes first. */
export interface Call {
  readonly name: string;
  readonly args: readonly Node[];
}

/** The call that a node is; methods are named with a leading dot. */
export function callOf(node: Node): Call | undefined {
  if (node.op === 'call') return { name: node.args[0], args: node.args[1] };
  if (node.op !== 'rcall') return undefined;
  const [name, receiver, args] = node.args;
  // `ip.isCanonical(x)` is one name, but `ip.startsWith(x)` is a method of what is called so.
  const whole = receiver.op === 'id' ? `${receiver.args}.${name}` : '';
  return isFunction(whole)
    ? { name: whole, args }
    : { name: `.${name}`, args: [receiver, ...args] };
}

/** k8s: texts count a tenth of their length, lists their length; products where one can grow. */
function costOf(name: string, args: readonly CelValue[]): number {
  const isWalk = !glances.has(name);
  let [total, product] = [0, 1];
  for (const arg of args) {
    const size = isWalk && isList(arg) ? arg.length : textCost(arg);
    total += size;
    product *= Math.max(1, size);
  }
  return growing.has(name) ? total + product : total;
}

/** They take the same time for all lists. */
const glances: ReadonlySet<string> = new Set(['size', '.size', '.first', '.last', 'dyn', 'type']);

const growing: ReadonlySet<string> = new Set(['.replace', '.join']);
