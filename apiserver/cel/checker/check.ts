/**
 * Finds the type of each part of an expression, and the overloads that each call can mean (cel-go:
 * checker/checker.go). Names, fields and functions must exist, and types must fit as far as they
 * are known. What passes can still fail with a value.
 */
import { patchTypeNamed } from '../admission-scope';
import { dyn, typeNamed, typesByName, type Type } from '../cel-type';
import { callOf, type Overload } from '../functions';
import {
  ExpressionError,
  macroOf,
  qualifiedName,
  type Node,
  type NodeWith,
  type Problem,
} from '../syntax';
import { kindOf } from '../values';
import { Inference, type TypeScope } from './inference';
import { macroType } from './macros';
import { isDynamic, isVariable, moreGeneral } from './unifier';

/** An expression with its types. */
export interface CheckedExpression {
  readonly node: Node;
  /** The type of its value. */
  readonly type: Type;
  /** The types of the values of all its parts. */
  readonly types: ReadonlyMap<Node, Type>;
  /** For each call, the overloads that take its arguments. */
  readonly overloads: ReadonlyMap<Node, readonly Overload[]>;
  /** The parts that name a type, such as `int` and `net.IP`. */
  readonly typeNames: ReadonlyMap<Node, string>;
  /** Empty if it is well typed. */
  readonly problems: readonly Problem[];
  /** Whether it uses a name or function that does not exist. */
  readonly hasUndeclared: boolean;
}

/** What an environment adds to the language. */
export interface CheckOptions {
  /** Whether `cel.bind` exists. Kubernetes enables it in device selectors only. */
  readonly hasBindings?: boolean;
  /** The functions and macros that its version lacks. */
  readonly missing?: readonly string[];
}

const bool = typeNamed('bool');

/** Checks an expression. Throws an {@link ExpressionError} only for a malformed macro. */
export function checkExpression(
  node: Node,
  names: TypeScope,
  { hasBindings = false, missing = [] }: CheckOptions = {},
): CheckedExpression {
  const hasPatchTypes = names.get('JSONPatch')?.name === 'type';
  const absent = new Set(missing);
  if (!hasBindings) absent.add('.bind');
  if (!hasPatchTypes) absent.add('jsonpatch.escapeKey');
  const checker = new Checker(absent, hasPatchTypes);
  const { inference, types, overloads, typeNames } = checker;
  checker.typeOf(node, names);
  for (const [part, type] of types) types.set(part, inference.resolve(type, dyn));
  const { problems, hasUndeclared } = inference;
  const type = types.get(node) ?? dyn;
  return { node, type, types, overloads, typeNames, problems, hasUndeclared };
}

class Checker {
  readonly inference = new Inference();
  readonly types = new Map<Node, Type>();
  readonly overloads = new Map<Node, readonly Overload[]>();
  readonly typeNames = new Map<Node, string>();
  readonly #missing: ReadonlySet<string>;
  readonly #hasPatchTypes: boolean;

  constructor(missing: ReadonlySet<string>, hasPatchTypes: boolean) {
    this.#missing = missing;
    this.#hasPatchTypes = hasPatchTypes;
  }

  readonly typeOf = (node: Node, names: TypeScope): Type => {
    const type = this.#namedType(node, names) ?? this.#infer(node, names);
    // Resolving bounds the size of the type before anything else walks it.
    this.inference.resolve(type);
    this.types.set(node, type);
    return type;
  };

  #namedType(node: Node, names: TypeScope): Type | undefined {
    const name = qualifiedName(node) ?? '';
    const type = names.has(name) ? undefined : typesByName.get(name);
    if (type === undefined) return undefined;
    this.typeNames.set(node, name);
    return typeNamed('type', type);
  }

  #infer(node: Node, names: TypeScope): Type {
    switch (node.op) {
      case 'value':
        return typeNamed(kindOf(node.args));
      case 'id':
        return names.get(node.args) ?? this.inference.undeclared(node.args, node);
      case '.':
      case '.?':
        return this.#selection(node, names);
      case '[]':
        return this.#call('_[_]', node.args, node, names);
      case '[?]':
        return this.#call('_[?_]', node.args, node, names);
      case 'list':
        return typeNamed('list', this.#commonType(node.args, names));
      case 'map': {
        const keys = node.args.map(([key]) => key);
        const values = node.args.map(([, item]) => item);
        return typeNamed('map', this.#commonType(keys, names), this.#commonType(values, names));
      }
      case 'struct':
        return this.#struct(node, names);
      case '?_':
        return this.#optionalElement(node.args, names);
      case '?:':
        return this.#call('_?_:_', node.args, node, names);
      case '&&':
      case '||':
        for (const each of node.args) this.inference.expect(bool, this.typeOf(each, names), each);
        return bool;
      case 'call':
      case 'rcall':
        return this.#callOrMacro(node, names);
      case '!_':
      case '-_':
        return this.#call(node.op, [node.args], node, names);
      default:
        return this.#call(node.op === 'in' ? '@in' : `_${node.op}_`, node.args, node, names);
    }
  }

  /** An error is reported at `at`, which for `has()` is the call. */
  #selection(node: NodeWith<'.' | '.?'>, names: TypeScope, at: Node = node): Type {
    const [object, name] = node.args;
    const operand = this.inference.resolve(this.typeOf(object, names));
    const isOptional = operand.name === 'optional';
    const field = this.#fieldType(isOptional ? (operand.of[0] ?? dyn) : operand, name, at);
    return isOptional || node.op === '.?' ? typeNamed('optional', field) : field;
  }

  #fieldType(type: Type, name: string, node: Node): Type {
    const { inference } = this;
    if (type.name === 'map') return type.of[1] ?? dyn;
    if (type.fields !== undefined) {
      return type.fields.get(name) ?? inference.report(`undefined field '${name}'`, node);
    }
    if (isVariable(type)) inference.unify([dyn], [type]);
    else if (!isDynamic(type) && patchTypeNamed(type.name) === undefined) {
      inference.report(`type '${inference.text(type)}' does not support field selection`, node);
    }
    return dyn;
  }

  /** The type of a literal's items; `dyn` if they differ. Whether they may is checked later. */
  #commonType(nodes: readonly Node[], names: TypeScope): Type {
    let common: Type | undefined;
    for (const node of nodes) {
      const type = this.typeOf(node, names);
      if (common === undefined) common = type;
      else common = this.inference.unify([common], [type]) ? moreGeneral(common, type) : dyn;
    }
    return common ?? this.inference.newVariable();
  }

  #optionalElement(node: Node, names: TypeScope): Type {
    const type = this.typeOf(node, names);
    if (type.name === 'optional') return type.of[0] ?? dyn;
    if (type.name !== dyn.name) this.inference.mismatch(typeNamed('optional', type), type, node);
    return type;
  }

  #struct(node: NodeWith<'struct'>, names: TypeScope): Type {
    const { inference } = this;
    const [typeName, fields] = node.args;
    const type = this.#hasPatchTypes ? patchTypeNamed(typeName) : undefined;
    if (type === undefined) return inference.undeclared(typeName, node);
    for (const [name, value] of fields) {
      const given = this.typeOf(value, names);
      const wanted = this.#fieldType(type, name, value);
      if (inference.unify([wanted], [given])) continue;
      const expected = `expected type of field '${name}' is '${inference.text(wanted)}'`;
      inference.report(`${expected} but provided type is '${inference.text(given)}'`, value);
    }
    return type;
  }

  #callOrMacro(node: NodeWith<'call' | 'rcall'>, names: TypeScope): Type {
    const { inference, typeOf } = this;
    const macro = macroOf(node);
    if (macro !== undefined) {
      const suffix = macro.variables.length === 2 ? '/2' : '';
      if (this.#missing.has(`.${macro.name}${suffix}`)) return this.#missingCall(node, names);
      return macroType(macro, { node, names, inference, typeOf });
    }
    const { name, args } = callOf(node) ?? { name: '', args: [] };
    const [field] = args;
    if (name === 'has' && field !== undefined && args.length === 1) {
      if (field.op !== '.')
        throw new ExpressionError('invalid argument to has() macro', field.start);
      this.types.set(field, this.#selection(field, names, node));
      return bool;
    }
    if (this.#missing.has(name)) return this.#missingCall(node, names);
    return this.#call(name, args, node, names);
  }

  /** Reports a missing function. Its namespace and macro variables count as undeclared names. */
  #missingCall(node: NodeWith<'call' | 'rcall'>, names: TypeScope): Type {
    const operands = node.op === 'call' ? node.args[1] : [node.args[1], ...node.args[2]];
    for (const operand of operands) this.typeOf(operand, names);
    return this.inference.undeclared(node.args[0], node);
  }

  #call(name: string, args: readonly Node[], node: Node, names: TypeScope): Type {
    const types = args.map((arg) => this.typeOf(arg, names));
    const matches: Overload[] = [];
    this.overloads.set(node, matches);
    return this.inference.call(name, types, node, matches);
  }
}
