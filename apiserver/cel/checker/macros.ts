/** The types of macros: those of the calls that cel-go expands each of them into. */
import { dyn, errorType, typeNamed, type Type } from '../cel-type';
import type { Macro, Node } from '../syntax';
import type { Inference, TypeScope } from './inference';
import { isDynamic, isVariable } from './unifier';

const bool = typeNamed('bool');
const int = typeNamed('int');

/** Where a macro stands, and how its parts are checked. */
export interface MacroContext {
  readonly node: Node;
  readonly names: TypeScope;
  readonly inference: Inference;
  readonly typeOf: (node: Node, names: TypeScope) => Type;
}

/** The type of a macro's result. */
export function macroType(macro: Macro, context: MacroContext): Type {
  const { node, inference, typeOf } = context;
  const range = typeOf(macro.range, context.names);
  const types = variableTypes(macro, range, context);
  const names = new Map(context.names);
  for (const [i, variable] of macro.variables.entries()) {
    if (variable === '__result__') {
      inference.report('iteration variable overwrites accumulator variable', node);
    } else if (macro.variables.indexOf(variable) < i) {
      inference.report(`duplicate variable name: ${variable}`, node);
    }
    names.set(variable, types[i] ?? dyn);
  }
  const condition = macro.condition && typeOf(macro.condition, names);
  const body = typeOf(macro.body, names);
  const [first = dyn] = types;
  return inference.resolve(resultType(macro, { range, first, condition, body }, context));
}

interface Parts {
  readonly range: Type;
  /** The type of the macro's first variable. */
  readonly first: Type;
  readonly condition: Type | undefined;
  readonly body: Type;
}

function resultType(macro: Macro, parts: Parts, { node, inference }: MacroContext): Type {
  const { range, first, body } = parts;
  const call = (name: string, ...args: readonly Type[]): Type => inference.call(name, args, node);
  const accumulate = (start: Type, step: Type, condition = parts.condition): Type => {
    inference.expect(start, condition ? call('_?_:_', condition, step, start) : step, node);
    return start;
  };
  const collect = (item: Type, condition?: Type): Type => {
    const list = typeNamed('list', inference.newVariable());
    return accumulate(list, call('_+_', list, typeNamed('list', item)), condition);
  };
  const insert = (...args: readonly Type[]): Type => {
    const map = typeNamed('map', inference.newVariable(), inference.newVariable());
    return accumulate(map, call('cel.@mapInsert', map, ...args));
  };
  switch (macro.name) {
    case 'bind':
      return body;
    case 'optMap':
      return call('_?_:_', bool, call('optional.of', body), call('optional.none'));
    case 'optFlatMap':
      return call('_?_:_', bool, body, call('optional.none'));
    case 'all':
    case 'exists':
      inference.expect(bool, body, macro.body);
      return bool;
    case 'filter':
      return collect(first, body);
    case 'map':
    case 'transformList':
      return collect(body);
    case 'transformMap':
      return insert(first, body);
    case 'transformMapEntry':
      return insert(body);
    case 'sortBy':
      call('.sort', collect(body));
      return call('.reverse', range);
    default:
      accumulate(int, int, body);
      return bool;
  }
}

/** What the variables of a macro hold. */
function variableTypes(macro: Macro, given: Type, context: MacroContext): readonly Type[] {
  const { inference, node } = context;
  if (macro.name === 'bind') return [given];
  if (macro.name.startsWith('opt')) {
    inference.call('.hasValue', [given], node);
    return [inference.call('.value', [given], node)];
  }
  const range = inference.resolve(given);
  const [first = dyn, second = dyn] = range.of;
  if (range.name === 'list') return macro.variables.length === 1 ? [first] : [int, first];
  if (range.name === 'map') return [first, second];
  if (isDynamic(range) || isVariable(range)) {
    inference.unify([dyn], [range]);
    return [dyn, dyn];
  }
  const text = `expression of type '${inference.text(range)}' cannot be range of a comprehension`;
  inference.report(`${text} (must be list, map, or dynamic)`, macro.range);
  return [errorType, errorType];
}
