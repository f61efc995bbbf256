/**
 * Judges an expression before it is used (k8s: the compiler of cel-go): names, fields and functions
 * must be there, and types must fit as far as they are known. What passes can still fail with a
 * value; what does not exist is refused here and never ignored.
 */
import { patchTypeNamed } from './admission-scope';
import { callFunction, callOf, isFunction, overloadsFor } from './functions';
import { ExpressionError, macroOf, type Dialect, type Macro, type Node } from './syntax';
import { accepts, common, dyn, typeNamed, typeText, type Type } from './cel-type';
import { EvaluationError } from './values';

/** The types of names. */
export type TypeScope = ReadonlyMap<string, Type>;

/** An expression that can be used. */
export interface CheckedExpression {
  readonly node: Node;
  /** The type of its value. */
  readonly type: Type;
  /** The types of the values of all its parts. */
  readonly types: ReadonlyMap<Node, Type>;
}

/** What is known where a part of an expression stands. */
interface Scope {
  readonly names: TypeScope;
  readonly dialect: Dialect;
  /** Whether `cel.bind` exists. Kubernetes enables it in device selectors only. */
  readonly hasBindings: boolean;
  /** Whether lists and maps may have items of several types: what is formatted may. */
  readonly isMixed: boolean;
  /** Filled with the types of all parts. */
  readonly types: Map<Node, Type>;
}

const [bool, int, string] = ['bool', 'int', 'string'].map((name) => typeNamed(name)) as [
  Type,
  Type,
  Type,
];

/** Names that stand for types, for `type(x) == int`. */
export const typeNames: readonly string[] = [
  'int',
  'double',
  'string',
  'bool',
  'bytes',
  'list',
  'map',
  'null_type',
  'optional_type',
  'type',
  'google.protobuf.Duration',
  'google.protobuf.Timestamp',
];

/**
 * What can be a key of a map: nothing else works when it runs. So the type of a map never has two
 * large types in it, each with two again.
 */
const keyTypes: ReadonlySet<string> = new Set(['bool', 'double', 'dyn', 'int', 'string']);

/** Finds the types of an expression; throws an {@link ExpressionError} if it cannot be used. */
export function checkExpression(
  node: Node,
  names: TypeScope,
  dialect: Dialect = 'kubernetes',
  { hasBindings = dialect === 'legacy' }: { readonly hasBindings?: boolean } = {},
): CheckedExpression {
  const types = new Map<Node, Type>();
  return {
    node,
    type: typeOf(node, { names, dialect, hasBindings, isMixed: false, types }),
    types,
  };
}

function typeOf(node: Node, scope: Scope): Type {
  const type = judge(node, scope);
  scope.types.set(node, type);
  return type;
}

function judge(node: Node, scope: Scope): Type {
  switch (node.op) {
    case 'value':
      return literalType(node);
    case 'id':
      return nameType(node.args, node, scope);
    case '.':
    case '.?': {
      const [object, name] = node.args;
      const found = fieldType(typeOf(object, scope), name, node);
      return node.op === '.?' && found.name !== 'optional' ? typeNamed('optional', found) : found;
    }
    case '[]':
    case '[?]': {
      const [container, key] = node.args;
      const found = itemType(typeOf(container, scope), typeOf(key, scope), node, scope);
      return node.op === '[?]' && found.name !== 'optional' ? typeNamed('optional', found) : found;
    }
    case 'list':
      return typeNamed('list', commonType(node.args, scope));
    case 'map': {
      const keys = commonType(
        node.args.map(([key]) => key),
        scope,
      );
      if (!keyTypes.has(keys.name)) {
        throw new ExpressionError(`unsupported key type: ${keys.name}`, node.start);
      }
      const values = node.args.map(([, value]) => value);
      return typeNamed('map', keys, commonType(values, scope));
    }
    case 'struct':
      return structType(node, scope);
    case '?:': {
      const [condition, yes, no] = node.args;
      const types = [condition, yes, no].map((each) => typeOf(each, scope));
      const [asked = dyn, first = dyn, second = dyn] = types;
      if (!fits(scope, bool, asked) || !fits(scope, first, second))
        throw mismatch('_?_:_', types, node);
      return common(first, second);
    }
    case 'call':
    case 'rcall':
      return callType(node, scope);
    case '!_':
    case '-_':
      return functionType(node.op, [typeOf(node.args, scope)], node);
    default: {
      const [left, right] = node.args;
      const types = [typeOf(left, scope), typeOf(right, scope)];
      return operatorType(node.op, types, node, scope);
    }
  }
}

function literalType(node: Node & { readonly op: 'value' }): Type {
  const value = node.args;
  if (value === null) return typeNamed('null');
  switch (typeof value) {
    case 'bigint':
      return int;
    case 'number':
      return typeNamed('double');
    case 'string':
      return string;
    case 'boolean':
      return bool;
    default:
      return typeNamed('bytes');
  }
}

function nameType(name: string, node: Node, scope: Scope): Type {
  const type = scope.names.get(name) ?? (typeNames.includes(name) ? typeNamed('type') : undefined);
  if (type !== undefined) return type;
  throw undeclared(name, node);
}

function undeclared(name: string, node: Node): ExpressionError {
  return new ExpressionError(`undeclared reference to '${name}' (in container '')`, node.start);
}

function hasPatchTypes({ names }: Scope): boolean {
  return names.get('JSONPatch')?.name === 'type';
}

function structType(node: Node & { readonly op: 'struct' }, scope: Scope): Type {
  const [typeName, fields] = node.args;
  const type = hasPatchTypes(scope) ? patchTypeNamed(typeName) : undefined;
  if (type === undefined) throw undeclared(typeName, node);
  for (const [name, value, isOptional] of fields) {
    const declared = fieldType(type, name, value);
    const wanted = isOptional ? typeNamed('optional', declared) : declared;
    const given = typeOf(value, scope);
    if (fits(scope, wanted, given)) continue;
    const expected = `expected type of field '${name}' is '${typeText(wanted)}'`;
    throw new ExpressionError(`${expected} but provided type is '${typeText(given)}'`, value.start);
  }
  return type;
}

function fieldType(type: Type, name: string, node: Node): Type {
  const [first = dyn, second = dyn] = type.of;
  if (type.name === 'dyn') return dyn;
  if (type.name === 'map') return second;
  if (type.name === 'optional') return typeNamed('optional', fieldType(first, name, node));
  if (type.fields === undefined) {
    if (patchTypeNamed(type.name) !== undefined) return dyn;
    const text = `type '${typeText(type)}' does not support field selection`;
    throw new ExpressionError(text, node.start);
  }
  const found = type.fields.get(name);
  if (found === undefined) throw new ExpressionError(`undefined field '${name}'`, node.start);
  return found;
}

function itemType(container: Type, key: Type, node: Node, scope: Scope): Type {
  const [first = dyn, second = dyn] = container.of;
  if (container.name === 'dyn') return dyn;
  if (container.name === 'optional')
    return typeNamed('optional', itemType(first, key, node, scope));
  if (container.name === 'list' && fits(scope, int, key)) return first;
  if (container.name === 'map' && fits(scope, first, key)) return second;
  throw mismatch('_[_]', [container, key], node);
}

function commonType(nodes: readonly Node[], scope: Scope): Type {
  let all: Type | undefined;
  for (const node of nodes) {
    const type = typeOf(node, scope);
    if (all !== undefined && !scope.isMixed && !fits(scope, all, type) && !fits(scope, type, all)) {
      const text = `expected type '${typeText(all)}' but found '${typeText(type)}'`;
      throw new ExpressionError(text, node.start);
    }
    all = common(all, type);
  }
  return all ?? dyn;
}

function operatorType(operator: string, types: readonly Type[], node: Node, scope: Scope): Type {
  const [left = dyn, right = dyn] = types;
  const name = `_${operator}_`;
  switch (operator) {
    case '&&':
    case '||':
      if (!fits(scope, bool, left) || !fits(scope, bool, right)) throw mismatch(name, types, node);
      return bool;
    case '==':
    case '!=':
      if (!fits(scope, left, right) && !fits(scope, right, left)) throw mismatch(name, types, node);
      return bool;
    case 'in': {
      if (right.name !== 'list') return functionType('@in', types, node);
      if (!fits(scope, right.of[0] ?? dyn, left)) throw mismatch('@in', types, node);
      return bool;
    }
    default:
      return functionType(name, types, node);
  }
}

function callType(node: Node, scope: Scope): Type {
  const macro = macroOf(node);
  const isEnabled = macro?.name !== 'bind' || scope.hasBindings;
  if (macro !== undefined && isEnabled) return macroType(macro, node, scope);
  const { name, args } = callOf(node) ?? { name: '', args: [] };
  if (name === 'has') {
    const [field] = args;
    if (field?.op !== '.' || args.length !== 1) {
      throw new ExpressionError('invalid argument to has() macro', node.start);
    }
    typeOf(field, scope);
    return bool;
  }
  if (name === 'jsonpatch.escapeKey' && !hasPatchTypes(scope)) throw undeclared('jsonpatch', node);
  const inside = name === '.format' ? { ...scope, isMixed: true } : scope;
  const types = args.map((arg) => typeOf(arg, inside));
  const result = functionType(name, types, node);
  checkLiteral(name, args);
  return result;
}

/** Functions whose argument is looked at before they run, if it is written there. */
const judgedFunctions = ['duration', 'timestamp', '.matches', '.find', '.findAll'];

function checkLiteral(name: string, args: readonly Node[]): void {
  const isMethod = name.startsWith('.');
  const literal = args[isMethod ? 1 : 0];
  if (!judgedFunctions.includes(name) || typeof literal?.args !== 'string') return;
  if (literal.op !== 'value') return;
  try {
    callFunction(name, isMethod ? ['', literal.args] : [literal.args], () => undefined);
  } catch (error) {
    if (!(error instanceof EvaluationError)) throw error;
    throw new ExpressionError(`invalid ${name.replace('.', '')} argument`, literal.start);
  }
}

function functionType(name: string, types: readonly Type[], node: Node): Type {
  if (!isFunction(name)) throw undeclared(name.replace(/^\./, ''), node);
  const results = overloadsFor(name, types).map(({ result }) => result);
  if (results.length === 0) throw mismatch(name.replace(/^\./, ''), types, node);
  return results.reduce((all, each) => common(all, each));
}

function macroType(macro: Macro, node: Node, scope: Scope): Type {
  const { name, condition, body } = macro;
  const range = typeOf(macro.range, scope);
  const [first, second] = macro.variables;
  if (first === second && scope.dialect !== 'legacy') {
    throw new ExpressionError(`duplicate variable name: ${String(first)}`, node.start);
  }
  const names = new Map(scope.names);
  const types = variableTypes(macro, range, node);
  macro.variables.forEach((variable, i) => names.set(variable, types[i] ?? dyn));
  const inner = { ...scope, names };
  if (condition !== undefined && !fits(scope, bool, typeOf(condition, inner))) {
    throw mismatch(name, [range], node);
  }
  const result = typeOf(body, inner);
  switch (name) {
    case 'bind':
      return result;
    case 'optMap':
      return typeNamed('optional', result);
    case 'optFlatMap':
      return result;
    case 'map':
    case 'transformList':
      return typeNamed('list', result);
    case 'transformMap':
      return typeNamed('map', types[0] ?? dyn, result);
    case 'transformMapEntry':
      if (!fits(scope, typeNamed('map', dyn, dyn), result))
        throw mismatch(name, [range, result], node);
      return result;
    case 'sortBy':
      functionType('.sort', [typeNamed('list', result)], node);
      return range;
    default:
      if (!fits(scope, bool, result)) throw mismatch(name, [range, result], node);
      return name === 'filter' ? typeNamed('list', types[0] ?? dyn) : bool;
  }
}

/** What the variables of a macro hold. */
function variableTypes({ name, variables }: Macro, range: Type, node: Node): readonly Type[] {
  if (name === 'bind') return [range];
  const [first = dyn, second = dyn] = range.of;
  if (range.name === 'dyn') return [dyn, dyn];
  if (name.startsWith('opt')) {
    if (range.name === 'optional') return [first];
    throw mismatch(name, [range], node);
  }
  if (range.name === 'list') return variables.length === 1 ? [first] : [int, first];
  if (range.name === 'map') return [first, second];
  const text = `expression of type '${typeText(range)}' cannot be range of a comprehension`;
  throw new ExpressionError(`${text} (must be list, map, or dynamic)`, node.start);
}

/** Only objects and opaque types such as timestamps can be null, whatever a schema's `nullable`. */
const NEVER_NULL = ['bool', 'bytes', 'double', 'int', 'list', 'map', 'string', 'type'];

function fits({ dialect }: Scope, wanted: Type, given: Type): boolean {
  const names = [wanted.name, given.name];
  if (!names.includes('null')) return accepts(wanted, given, new Map());
  return dialect === 'legacy' || !names.some((name) => NEVER_NULL.includes(name));
}

function mismatch(name: string, types: readonly Type[], node: Node): ExpressionError {
  const list = types.map(typeText).join(', ');
  const text = `found no matching overload for '${name}' applied to '(${list})'`;
  return new ExpressionError(text, node.start);
}
