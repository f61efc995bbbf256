/**
 * Estimates an expression's maximum cost from its text and the bounds of a schema (cel-go:
 * checker/cost.go). Kubernetes rejects rules by this number, so it must match even where cel-go is
 * wrong: a member of a computed value counts as being as large as `self`.
 */
import type { FeatureGates } from '../../features';
import { dyn, typeNamed, type Type } from '../cel-type';
import type { CheckedExpression } from '../checker/check';
import { callOf } from '../functions';
import { macroOf, RESERVED_WORDS, type Macro, type Node } from '../syntax';
import { callCost, LIST_COST, MAP_COST } from './call-costs';
import { characterCount } from '../values';
import { declaredSize, itemPlace, keyPlace, nowhere, sizeOf, typeSize, type Part } from './part';
import { eitherOf, exactly, single, times, unknownSize, type Size } from './size';

/** What a name stands for. */
type Variable = Partial<Pick<Part, 'size' | 'itemSize' | 'place'>>;
type Variables = ReadonlyMap<string, Variable>;

/** The most that an expression can cost; `self` is the type whose bounds hold. */
export function estimateCost(
  expression: CheckedExpression,
  self: Type,
  gates: FeatureGates,
): number {
  return new Estimator(expression, self, gates).part(expression.node, new Map()).cost;
}

/** What a loop costs besides its range: once, and for each item besides the macro's own parts. */
const loops: Readonly<Record<string, { readonly once: number; readonly each: number }>> = {
  all: { once: 1, each: 3 },
  exists: { once: 1, each: 4 },
  exists_one: { once: 2, each: 2 },
  existsOne: { once: 2, each: 2 },
  filter: { once: LIST_COST + 1, each: LIST_COST + 3 },
  map: { once: LIST_COST + 1, each: LIST_COST + 2 },
  transformList: { once: LIST_COST + 1, each: LIST_COST + 2 },
  transformMap: { once: MAP_COST + 1, each: 3 },
  transformMapEntry: { once: MAP_COST + 1, each: 2 },
};

class Estimator {
  readonly #expression: CheckedExpression;
  readonly #self: Type;
  readonly #gates: FeatureGates;
  /** Whether sizes follow computed values. If false, only the schema and functions give sizes. */
  readonly #tracksSizes: boolean;

  constructor(expression: CheckedExpression, self: Type, gates: FeatureGates) {
    this.#gates = gates;
    this.#tracksSizes = gates.isEnabled('CelSizeTracking');
    this.#expression = expression;
    this.#self = self;
  }

  part(node: Node, variables: Variables): Part {
    const parts = (nodes: readonly Node[]): readonly Part[] =>
      nodes.map((each) => this.part(each, variables));
    switch (node.op) {
      case 'value':
        return this.#made(node, 0, literalSize(node.args));
      case 'id':
        return this.#name(node, variables.get(node.args) ?? { place: this.#self });
      case '.': {
        if (this.#expression.typeNames.has(node)) return this.#name(node, { place: this.#self });
        const object = this.part(node.args[0], variables);
        const isField = object.type.name === 'map' || object.type.name === 'object';
        // k8s finds the bounds of `__namespace__`, but not those of `namespace`.
        const name = RESERVED_WORDS.has(node.args[1]) ? '' : node.args[1];
        const place = this.#below(object, ({ fields }) => fields?.get(name));
        return this.#placed(node, object.cost + (isField ? 1 : 0), place);
      }
      case '.?':
        return this.#made(node, this.part(node.args[0], variables).cost + 1);
      case '[]':
        return this.#item(node, parts(node.args));
      case 'list':
        return this.#literal(node, LIST_COST, parts(node.args));
      case 'map': {
        const keys = parts(node.args.map(([key]) => key));
        const values = parts(node.args.map(([, value]) => value));
        return this.#literal(node, MAP_COST + total(keys), values);
      }
      case 'struct':
        return this.#literal(node, MAP_COST, parts(node.args[1].map(([, value]) => value)));
      case '?:':
        return this.#choice(node, parts(node.args));
      case '&&':
      case '||':
        return this.#made(node, total(parts(node.args)));
      case '?_':
        return this.part(node.args, variables);
      case 'in':
        return this.#call(node, '@in', parts(node.args));
      case '-_':
      case '!_':
        return this.#call(node, node.op, parts([node.args]));
      case 'call':
      case 'rcall':
        return this.#callOrMacro(node, variables);
      default:
        return this.#call(node, `_${node.op}_`, parts(node.args));
    }
  }

  /** A part that the schema describes, or a variable for one. */
  #placed(node: Node, cost: number, place: Type | undefined): Part {
    const type = this.#expression.types.get(node) ?? dyn;
    const fixed = this.#tracksSizes || type.name !== 'optional' ? typeSize(type) : undefined;
    return { node, type, cost, size: declaredSize(place) ?? fixed, place };
  }

  /** A part whose value the expression computes. */
  #made(node: Node, cost: number, size?: Size): Part {
    const part = this.#placed(node, cost, undefined);
    return size === undefined ? part : { ...part, size };
  }

  #below({ place }: Part, step: (place: Type) => Type | undefined): Type {
    return place === undefined ? this.#self : (step(place) ?? nowhere);
  }

  #name(node: Node, { size, itemSize, place }: Variable): Part {
    const part = this.#placed(node, 1, place);
    return { ...part, size: part.size ?? size, itemSize };
  }

  #item(node: Node, parts: readonly Part[]): Part {
    const [container] = parts;
    const cost = total(parts) + 1;
    if (container === undefined || container.type.name === 'optional') {
      return this.#made(node, cost);
    }
    const part = this.#placed(node, cost, this.#below(container, itemPlace));
    return this.#tracksSizes ? { ...part, size: container.itemSize ?? part.size } : part;
  }

  #literal(node: Node, cost: number, items: readonly Part[]): Part {
    const sizes = items.map(sizeOf);
    const itemSize = sizes.length === 0 ? exactly(0) : sizes.reduce(eitherOf);
    return { ...this.#made(node, cost + total(items), exactly(items.length)), itemSize };
  }

  #choice(node: Node, [condition, yes, no]: readonly Part[]): Part {
    if (condition === undefined || yes === undefined || no === undefined)
      return this.#made(node, 0);
    const cost = condition.cost + Math.max(yes.cost, no.cost);
    const part = this.#made(node, cost, eitherOf(sizeOf(yes), sizeOf(no)));
    return { ...part, itemSize: eitherItem(yes, no) };
  }

  #callOrMacro(node: Node, variables: Variables): Part {
    const macro = macroOf(node);
    if (macro !== undefined) return this.#macro(node, macro, variables);
    const { name, args } = callOf(node) ?? { name: '', args: [] };
    const [field] = args;
    // A presence test costs only the evaluation of its operand.
    if (name === 'has' && field?.op === '.') {
      return this.#made(node, this.part(field.args[0], variables).cost);
    }
    const parts = args.map((each) => this.part(each, variables));
    const [value] = parts;
    if (name !== 'dyn' || value === undefined || !this.#tracksSizes)
      return this.#call(node, name, parts);
    return { ...this.#made(node, value.cost + 1, value.size), itemSize: value.itemSize };
  }

  /** A call costs as much as the most expensive overload that the types allow. */
  #call(node: Node, name: string, parts: readonly Part[]): Part {
    const types = parts.map(({ type }) => type);
    const isEquality = name === '_==_' || name === '_!=_';
    const overloads = isEquality ? [] : (this.#expression.overloads.get(node) ?? []);
    const calls = (overloads.length === 0 ? [{ parameters: types }] : overloads).map(
      ({ parameters }) => callCost(name, parameters, parts, this.#gates),
    );
    const sizes = calls.flatMap(({ size }) => size ?? []);
    const size = sizes.length === 0 ? undefined : sizes.reduce(eitherOf);
    const [left, right] = parts;
    const isSum = name === '_+_' && left !== undefined && right !== undefined;
    const cost = total(parts) + Math.max(...calls.map((call) => call.cost));
    return {
      ...this.#made(node, cost, size),
      itemSize: isSum ? eitherItem(left, right) : undefined,
    };
  }

  #macro(node: Node, macro: Macro, variables: Variables): Part {
    const { name, body, condition } = macro;
    const range = this.part(macro.range, variables);
    const inner = new Map([...variables, ...this.#variablesOf(macro, range)]);
    const result = this.part(body, inner);
    const test = condition === undefined ? 0 : this.part(condition, inner).cost;
    switch (name) {
      case 'bind': {
        const cost = LIST_COST + range.cost + result.cost;
        // It expands into a loop over an empty list.
        if (!this.#tracksSizes) return this.#made(node, cost, exactly(0));
        return { ...this.#made(node, cost, result.size), itemSize: result.itemSize };
      }
      // The optional is evaluated twice: to test for a value, and to get it.
      case 'optMap':
        return this.#made(node, LIST_COST + 3 + 2 * range.cost + result.cost);
      case 'optFlatMap':
        return this.#made(node, LIST_COST + 2 + 2 * range.cost + result.cost);
      default:
        return this.#loop(node, macro, { range, result, test });
    }
  }

  #loop(
    node: Node,
    { name }: Macro,
    { range, result, test }: { readonly range: Part; readonly result: Part; readonly test: number },
  ): Part {
    const { once, each } = loops[name === 'sortBy' ? 'map' : name] ?? { once: 0, each: 0 };
    const size = sizeOf(range);
    const cost = range.cost + once + times(size.max, each + result.cost + test);
    if (name === 'sortBy') {
      const sorting = callCost('.sort', [typeNamed('list', result.type)], [range], this.#gates);
      return this.#made(node, cost + LIST_COST + 2 + sorting.cost, sorting.size);
    }
    // Even a bool is then as large as the range.
    if (!this.#tracksSizes) return this.#made(node, cost, size);
    const part = this.#made(node, cost);
    if (part.type.name !== 'list') return part.type.name === 'map' ? { ...part, size } : part;
    const { max } = name === 'filter' ? this.#itemSize(range) : sizeOf(result);
    return { ...part, size, itemSize: { min: 0, max } };
  }

  #itemSize(range: Part): Size {
    const [type = dyn] = range.type.of;
    return declaredSize(this.#below(range, itemPlace)) ?? typeSize(type) ?? unknownSize;
  }

  #variablesOf({ name, variables }: Macro, range: Part): readonly (readonly [string, Variable])[] {
    const [first = '', second] = variables;
    const isBinding = name === 'bind' || name.startsWith('opt');
    if (isBinding) return this.#tracksSizes ? [[first, name === 'bind' ? range : {}]] : [];
    if (!this.#tracksSizes && !['list', 'map'].includes(range.type.name)) return [[first, {}]];
    const keys = { place: this.#below(range, keyPlace) };
    const items = { place: this.#below(range, itemPlace) };
    if (second !== undefined && this.#tracksSizes)
      return [
        [first, keys],
        [second, items],
      ];
    return [[first, range.type.name === 'list' ? items : keys]];
  }
}

function total(parts: readonly Part[]): number {
  return parts.reduce((sum, { cost }) => sum + cost, 0);
}

/** The item size of either part; known only if it is known for both. */
function eitherItem(a: Part, b: Part): Size | undefined {
  return a.itemSize === undefined || b.itemSize === undefined
    ? undefined
    : eitherOf(a.itemSize, b.itemSize);
}

function literalSize(value: unknown): Size | undefined {
  if (typeof value === 'string') return exactly(characterCount(value));
  return value instanceof Uint8Array ? exactly(value.length) : single;
}
