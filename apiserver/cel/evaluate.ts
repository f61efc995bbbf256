/**
 * The value of an expression. Every step is paid for, so that no expression holds up the server,
 * whatever it asks for (k8s: the cost tracker of cel-go).
 */
import { typeNames } from './check';
import { callFunction, callOf } from './functions';
import { sortBy } from './library/lists';
import { macroOf, type FieldInitializer, type Macro, type Node } from './syntax';
import {
  equals,
  EvaluationError,
  isList,
  isMap,
  kindOf,
  mapOf,
  mapOfUnique,
  none,
  type CelEntry,
  type CelList,
  type CelValue,
} from './values';

/** The values of names. */
export type Scope = ReadonlyMap<string, CelValue>;

/** An expression asked for more than it may. */
export class CostExceeded extends Error {
  override readonly name = 'CostExceeded';
}

/** Evaluates expressions until a budget is used up. */
export class Evaluator {
  #left: number;

  constructor(budget: number) {
    this.#left = budget;
  }

  /** What is left of the budget. */
  get left(): number {
    return this.#left;
  }

  readonly #spend = (cost: number): void => {
    this.#left -= cost;
    if (this.#left < 0) throw new CostExceeded('operation cancelled: actual cost limit exceeded');
  };

  /** The value; throws an {@link EvaluationError} or {@link CostExceeded}. */
  evaluate(node: Node, scope: Scope): CelValue {
    this.#spend(1);
    switch (node.op) {
      case 'value':
        return node.args;
      case 'id':
        return valueOfName(node.args, scope);
      case '.':
        return this.#select(this.evaluate(node.args[0], scope), node.args[1], false);
      case '.?':
        return this.#select(this.evaluate(node.args[0], scope), node.args[1], true);
      case '[]':
      case '[?]': {
        const container = this.evaluate(node.args[0], scope);
        return this.#select(container, this.evaluate(node.args[1], scope), node.op === '[?]');
      }
      case 'list':
        return node.args.map((item) => this.evaluate(item, scope));
      case 'map':
        return mapOf(
          node.args.map(([key, value]) => [this.evaluate(key, scope), this.evaluate(value, scope)]),
        );
      case 'struct':
        return this.#construct(...node.args, scope);
      case '?:':
        return this.evaluate(node.args[this.#truth(node.args[0], scope) ? 1 : 2], scope);
      case '&&':
        return this.#decide(node.args, scope, false);
      case '||':
        return this.#decide(node.args, scope, true);
      case 'call':
      case 'rcall':
        return this.#call(node, scope);
      case '!_':
      case '-_':
        return callFunction(node.op, [this.evaluate(node.args, scope)], this.#spend);
      default: {
        const [left, right] = node.args;
        return this.#operate(node.op, this.evaluate(left, scope), this.evaluate(right, scope));
      }
    }
  }

  #construct(typeName: string, fields: readonly FieldInitializer[], scope: Scope): CelValue {
    const entries = fields.flatMap(([name, node, isOptional]): CelEntry[] => {
      const given = this.evaluate(node, scope);
      const value = isOptional ? optionalValue(given) : given;
      return value === undefined ? [] : [[name, value]];
    });
    return { typeName, ...mapOf(entries) };
  }

  #truth(node: Node, scope: Scope): boolean {
    const value = this.evaluate(node, scope);
    if (typeof value === 'boolean') return value;
    throw new EvaluationError(`no such overload: ${kindOf(value)} is not a bool`);
  }

  /** One side that decides is enough, even if the other fails; the first failure is told. */
  #decide([left, right]: readonly [Node, Node], scope: Scope, decisive: boolean): boolean {
    try {
      if (this.#truth(left, scope) === decisive) return decisive;
    } catch (error) {
      if (error instanceof EvaluationError && this.#isSurely(right, scope, decisive)) {
        return decisive;
      }
      throw error;
    }
    return this.#truth(right, scope);
  }

  #isSurely(node: Node, scope: Scope, wanted: boolean): boolean {
    try {
      return this.#truth(node, scope) === wanted;
    } catch (error) {
      if (error instanceof EvaluationError) return false;
      throw error;
    }
  }

  #operate(operator: string, left: CelValue, right: CelValue): CelValue {
    if (operator === '==') return equals(left, right, this.#spend);
    if (operator === '!=') return !equals(left, right, this.#spend);
    if (operator !== 'in') return callFunction(`_${operator}_`, [left, right], this.#spend);
    if (isList(right)) return right.some((item) => equals(item, left, this.#spend));
    return callFunction('@in', [left, right], this.#spend);
  }

  #select(container: CelValue, key: CelValue, isOptional: boolean): CelValue {
    if (container !== null && typeof container === 'object' && 'kind' in container) {
      if (container.kind === 'optional') {
        return container.value === undefined ? none : this.#select(container.value, key, true);
      }
    }
    // cel-go: null and scalars have no fields, which is an error only for a plain selection.
    if (isOptional && !hasMembers(container)) return none;
    const found = isList(container) ? itemOf(container, key) : fieldOf(container, key);
    if (isOptional) return found === undefined ? none : { kind: 'optional', value: found };
    if (found !== undefined) return found;
    const what = isList(container) ? 'index out of bounds' : 'no such key';
    const shown = typeof key === 'string' || typeof key === 'bigint' ? String(key) : kindOf(key);
    throw new EvaluationError(`${what}: ${shown}`);
  }

  #call(node: Node, scope: Scope): CelValue {
    const macro = macroOf(node);
    if (macro !== undefined) return this.#macro(macro, scope);
    const { name, args } = callOf(node) ?? { name: '', args: [] };
    const [field] = args;
    if (name === 'has' && field?.op === '.') {
      const container = this.evaluate(field.args[0], scope);
      const found = this.#select(container, field.args[1], true);
      return !(typeof found === 'object' && found === none);
    }
    if (field !== undefined && (name === '.orValue' || name === '.or')) {
      const first = this.evaluate(field, scope);
      // The other one is only looked at if it is needed.
      const isPresent = kindOf(first) === 'optional' && optionalValue(first) !== undefined;
      if (isPresent) return name === '.or' ? first : (optionalValue(first) ?? null);
    }
    const values = args.map((arg) => this.evaluate(arg, scope));
    return callFunction(name, values, this.#spend);
  }

  #macro(macro: Macro, scope: Scope): CelValue {
    const { name, variables, body } = macro;
    const range = this.evaluate(macro.range, scope);
    const [variable = ''] = variables;
    if (name === 'bind') return this.evaluate(body, new Map(scope).set(variable, range));
    if (name.startsWith('opt')) {
      const value = optionalValue(range);
      if (value === undefined) return none;
      const result = this.evaluate(body, new Map(scope).set(variable, value));
      return name === 'optMap' ? { kind: 'optional', value: result } : result;
    }
    const items = itemsOf(range, variables.length);
    if (name === 'all' || name.startsWith('exists')) return this.#quantify(macro, items, scope);
    const kept: CelEntry[] = [];
    const inner = new Map(scope);
    for (const values of items) {
      variables.forEach((each, i) => inner.set(each, values[i] ?? null));
      const condition = name === 'filter' ? body : macro.condition;
      if (condition !== undefined && !this.#truth(condition, inner)) continue;
      const [first = null] = values;
      kept.push([first, name === 'filter' ? first : this.evaluate(body, inner)]);
    }
    const made = kept.map(([, value]) => value);
    switch (name) {
      case 'transformMap':
        return mapOf(kept);
      case 'transformMapEntry':
        return mapOfUnique(made.flatMap((each) => this.#entriesOf(each)));
      case 'sortBy':
        return sortBy(
          kept.map(([item]) => item),
          made,
          this.#spend,
        );
      default:
        return made;
    }
  }

  /** An expression can give the same large map for each item. */
  #entriesOf(value: CelValue): readonly CelEntry[] {
    if (!isMap(value)) throw new EvaluationError(`no such overload: ${kindOf(value)} is no map`);
    this.#spend(value.keys.length);
    return value.keys.map((key) => [key, value.get(key) ?? null]);
  }

  /** `all`, `exists` and `exists_one`: an item that fails counts only if no other decides. */
  #quantify(macro: Macro, items: Iterable<CelList>, scope: Scope): boolean {
    const isOne = macro.name === 'exists_one' || macro.name === 'existsOne';
    const decisive = macro.name !== 'all';
    const inner = new Map(scope);
    let count = 0;
    let failure: unknown;
    for (const values of items) {
      macro.variables.forEach((each, i) => inner.set(each, values[i] ?? null));
      try {
        if (this.#truth(macro.body, inner) !== decisive) continue;
        if (!isOne) return decisive;
        count++;
      } catch (error) {
        if (isOne || !(error instanceof EvaluationError)) throw error;
        failure ??= error;
      }
    }
    if (failure instanceof Error) throw failure;
    return isOne ? count === 1 : !decisive;
  }
}

function valueOfName(name: string, scope: Scope): CelValue {
  const value = scope.get(name);
  if (value !== undefined) return value;
  if (typeNames.includes(name)) return { kind: 'type', name };
  throw new EvaluationError(`no such attribute: ${name}`);
}

function hasMembers(value: CelValue): boolean {
  return ['list', 'map', 'Authorizer'].includes(kindOf(value));
}

function itemOf(list: CelList, index: CelValue): CelValue | undefined {
  if (typeof index !== 'bigint') throw new EvaluationError('no such overload: list index');
  return index < 0n ? undefined : list[Number(index)];
}

function fieldOf(container: CelValue, key: CelValue): CelValue | undefined {
  if (isMap(container)) return container.get(key);
  if (key === 'requestResource' && container instanceof Object && key in container) {
    return container.requestResource;
  }
  throw new EvaluationError(`no such overload: ${kindOf(container)} has no fields`);
}

function optionalValue(value: CelValue): CelValue | undefined {
  if (typeof value === 'object' && value !== null && 'kind' in value && value.kind === 'optional') {
    return value.value;
  }
  throw new EvaluationError(`no such overload: ${kindOf(value)} is not optional`);
}

/** What the variables of a macro hold, one after the other: most look at the first few alone. */
function* itemsOf(range: CelValue, variables: number): Generator<CelList, void, undefined> {
  if (isList(range)) {
    for (const [at, item] of range.entries()) yield variables === 1 ? [item] : [BigInt(at), item];
  } else if (isMap(range)) {
    for (const key of range.keys) yield [key, range.get(key) ?? null];
  } else throw new EvaluationError(`no such overload: ${kindOf(range)} is no range`);
}
