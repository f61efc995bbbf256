/**
 * Turns a checked expression into a function (cel-go: interpreter/planner.go). Like Kubernetes it
 * computes constant lists, maps and conversions once. They cost nothing afterwards, and one that
 * fails makes the expression invalid.
 */
import { patternProblem, preparePattern } from '../../machinery/re2';
import type { FeatureGates } from '../../features';
import type { CheckedExpression } from '../checker/check';
import { isHashable, MapBuilder, unhashable } from '../collections';
import { contains, equals, type Equality } from '../equality';
import { callOf } from '../functions';
import { overloadWith } from '../library-versions';
import { errorTextOf } from '../library/texts';
import { macroOf, ProgramError, type Node, type NodeWith } from '../syntax';
import {
  EvaluationError,
  isKind,
  isList,
  isMap,
  kindOf,
  noSuchOverload,
  type CelList,
  type CelValue,
  type Spend,
} from '../values';
import { CREATION_COSTS, runCost } from './call-costs';
import { dispatcher } from './calls';
import { planMacro } from './macros';
import { Meter } from './meter';
import { memberOf, planChain, rewrapped } from './selections';
import { attempt, attribute, truthOf, type Frame, type Plan, type Step } from './step';

const CONVERSIONS = /^(bool|bytes|double|duration|dyn|int|string|timestamp|type|uint)$/;
const PATTERN_FUNCTIONS = /^(\.?matches|\.find|\.findAll)$/;
const HASHED_KINDS = ['bool', 'double', 'int', 'string', 'uint'];

/** Plans an expression. `failure` is the error of its first constant part that is sure to fail. */
export function planExpression(
  expression: CheckedExpression,
  gates: FeatureGates,
): {
  readonly run: Step;
  readonly failure: ProgramError | undefined;
} {
  const planner = new Planner(expression, gates);
  const { run } = planner.plan(expression.node);
  return { run, failure: planner.failure };
}

function constantPlan(constant: CelValue): Plan {
  return { run: () => constant, constant };
}

class Planner {
  failure: ProgramError | undefined;
  readonly #expression: CheckedExpression;
  readonly #gates: FeatureGates;
  /** The variables of the macros around the current part. */
  readonly #locals: string[] = [];

  constructor(expression: CheckedExpression, gates: FeatureGates) {
    this.#gates = gates;
    this.#expression = expression;
  }

  readonly plan = (node: Node, variables: readonly string[] = []): Plan => {
    this.#locals.push(...variables);
    const name = this.#expression.typeNames.get(node);
    const plan = name === undefined ? this.#planNode(node) : constantPlan({ kind: 'type', name });
    this.#locals.length -= variables.length;
    return plan;
  };

  #planNode(node: Node): Plan {
    switch (node.op) {
      case 'value':
        return constantPlan(node.args);
      case 'id':
        return this.#name(node);
      case '.':
      case '.?':
      case '[]':
      case '[?]':
        return this.#chain(node, false);
      case 'list':
        return this.#list(node);
      case 'map':
      case 'struct':
        return this.#map(node);
      case '?_':
        return this.plan(node.args);
      case '?:':
        return choice(this.plan(node.args[0]), this.plan(node.args[1]), this.plan(node.args[2]));
      case '&&':
      case '||':
        return logical(this.plan(node.args[0]), this.plan(node.args[1]), node.op === '||');
      case 'call':
      case 'rcall':
        return this.#callOrMacro(node);
      case '!_':
      case '-_':
        return this.#call(node, node.op, [this.plan(node.args)]);
      case 'in':
        return this.#membership(node, this.plan(node.args[0]), this.plan(node.args[1]));
      default:
        return this.#call(node, `_${node.op}_`, [this.plan(node.args[0]), this.plan(node.args[1])]);
    }
  }

  #name(node: NodeWith<'id'>): Plan {
    const name = node.args;
    // cel-go takes any name of this type for the name of a type.
    if (this.#expression.types.get(node)?.name === 'type') {
      this.#fail(`reference to undefined type: ${name}`);
    }
    const slot = this.#locals.lastIndexOf(name);
    if (slot !== -1) return attribute(({ locals }) => rewrapped(locals[slot] ?? null));
    return attribute(({ scope }) => {
      const value = scope.get(name);
      if (value === undefined) throw new EvaluationError(`no such attribute(s): ${name}`);
      return rewrapped(value);
    });
  }

  #chain(node: Node, isTest: boolean): Plan {
    const isTypeName = (part: Node): boolean => this.#expression.typeNames.has(part);
    return planChain(node, { plan: this.plan, isTypeName, verify: this.#verify }, isTest);
  }

  #list({ args }: NodeWith<'list'>): Plan {
    const items = args.map((node) => ({ node, plan: this.plan(node) }));
    const run: Step = (frame) => {
      frame.meter.spend(items.length);
      const list: CelValue[] = [];
      for (const { node, plan } of items) {
        const value = elementOf(node, plan.run(frame));
        if (value !== undefined) list.push(value);
      }
      frame.meter.charge(CREATION_COSTS.list);
      return list;
    };
    return this.#folded(
      run,
      items.map(({ plan }) => plan),
    );
  }

  #map(literal: NodeWith<'map' | 'struct'>): Plan {
    const [typeName, pairs] = literal.op === 'map' ? [undefined, literal.args] : literal.args;
    const entries = pairs.map(([key, node]) => ({
      key: typeof key === 'string' ? constantPlan(key) : this.plan(key),
      node,
      value: this.plan(node),
    }));
    const run: Step = (frame) => {
      frame.meter.spend(5 * entries.length);
      const map = new MapBuilder();
      for (const { key, node, value } of entries) {
        map.set(key.run(frame), elementOf(node, value.run(frame)));
      }
      frame.meter.charge(CREATION_COSTS[literal.op]);
      return typeName === undefined ? map.build() : { ...map.build(), typeName };
    };
    if (typeName !== undefined) return { run };
    return this.#folded(
      run,
      entries.flatMap(({ key, value }) => [key, value]),
    );
  }

  #callOrMacro(node: Node): Plan {
    const macro = macroOf(node);
    if (macro !== undefined) return { run: planMacro(macro, this.#locals.length, this.plan) };
    const { name, args } = callOf(node) ?? { name: '', args: [] };
    if (name === 'has' && args[0] !== undefined) return this.#chain(args[0], true);
    const plans = args.map((arg) => this.plan(arg));
    const [first, second] = plans;
    if (first && second && (name === '.or' || name === '.orValue')) {
      return alternative(first, second, name === '.orValue');
    }
    if (PATTERN_FUNCTIONS.test(name) && typeof second?.constant === 'string') {
      const problem = patternProblem(second.constant);
      if (problem === undefined) preparePattern(second.constant);
      else this.#fail(problem);
    }
    const call = this.#call(node, name, plans);
    return CONVERSIONS.test(name) ? this.#folded(call.run, plans) : call;
  }

  #call(node: Node, name: string, args: readonly Plan[]): Plan {
    const overloads = this.#expression.overloads.get(node) ?? [];
    const call =
      SPECIAL_CALLS.get(name) ??
      dispatcher(
        name,
        overloads.map((each) => overloadWith(each, this.#gates)),
      );
    const costOf = runCost(name, overloads, this.#gates);
    const run: Step = (frame) => {
      const { meter } = frame;
      const values = args.map((arg) => arg.run(frame));
      const result = call(values, meter.spend);
      meter.charge(costOf(values, result, meter.spend));
      return result;
    };
    return { run };
  }

  /** cel-go turns a constant list of scalars into a set, in which a lookup costs nothing. */
  #membership(node: Node, item: Plan, container: Plan): Plan {
    const { constant: list = null } = container;
    const isSet =
      this.#expression.overloads.get(node)?.length === 1 &&
      isList(list) &&
      list.every((each) => HASHED_KINDS.includes(kindOf(each)));
    if (!isSet) return this.#call(node, '@in', [item, container]);
    if (list.length === 0) return constantPlan(false);
    const texts = new Set(list.filter((each) => typeof each === 'string'));
    const run: Step = (frame) => {
      const value = item.run(frame);
      if (typeof value === 'string') return texts.has(value);
      if (!isHashable(value)) throw unhashable(value);
      return contains(list, value, frame.meter.spend) === true;
    };
    return { run };
  }

  /** A constant, if all parts are constant. */
  #folded(run: Step, parts: readonly Plan[]): Plan {
    if (parts.some(({ constant }) => constant === undefined)) return { run };
    const frame: Frame = { scope: new Map(), locals: [], meter: new Meter(Infinity) };
    return this.#verify(() => constantPlan(run(frame))) ?? { run };
  }

  readonly #verify = <Result>(check: () => Result): Result | undefined => {
    try {
      return check();
    } catch (error) {
      if (!(error instanceof EvaluationError)) throw error;
      this.#fail(error.message);
      return undefined;
    }
  };

  #fail(message: string): void {
    this.failure ??= new ProgramError(message, 0);
  }
}

/** The value of an item of a literal; undefined if it is marked with `?` and absent. */
function elementOf({ op }: Node, value: CelValue): CelValue | undefined {
  if (op !== '?_') return value;
  if (isKind(value, 'optional')) return value.value;
  const shown = errorTextOf(value);
  throw new EvaluationError(`cannot initialize optional entry from non-optional value ${shown}`);
}

function choice(condition: Plan, whenTrue: Plan, whenFalse: Plan): Plan {
  const branch = (plan: Plan): Step => plan.resolve ?? ((frame) => rewrapped(plan.run(frame)));
  const yes = branch(whenTrue);
  const no = branch(whenFalse);
  const run: Step = (frame) => (truthOf(condition.run, frame) ? yes : no)(frame);
  return { run, resolve: run };
}

/** Plans `&&` or `||`. A `decisive` operand hides the other's error; else the first is thrown. */
function logical(left: Plan, right: Plan, decisive: boolean): Plan {
  const run: Step = (frame) => {
    const first = attempt(left.run, frame);
    if (first === decisive) return decisive;
    if (typeof first === 'boolean') return truthOf(right.run, frame);
    if (attempt(right.run, frame) === decisive) return decisive;
    throw first;
  };
  return { run };
}

/** `or` and `orValue` evaluate their argument only if needed, and pass on what is not optional. */
function alternative(first: Plan, second: Plan, unwraps: boolean): Plan {
  const run: Step = (frame) => {
    frame.meter.spend(1);
    const optional = first.run(frame);
    if (!isKind(optional, 'optional')) return optional;
    if (optional.value === undefined) return second.run(frame);
    return unwraps ? optional.value : optional;
  };
  return { run };
}

function decided(equality: Equality): boolean {
  if (equality === undefined) throw noSuchOverload();
  return equality;
}

function isIn([item = null, container = null]: CelList, spend: Spend): boolean {
  if (isList(container)) return decided(contains(container, item, spend));
  if (isMap(container)) return memberOf(container, item) !== undefined;
  throw noSuchOverload();
}

const SPECIAL_CALLS = new Map<string, (args: CelList, spend: Spend) => CelValue>([
  ['_==_', ([a = null, b = null], spend) => decided(equals(a, b, spend))],
  ['_!=_', ([a = null, b = null], spend) => equals(a, b, spend) !== true],
  ['@in', isIn],
]);
