/**
 * Type inference as in cel-go. `[]`, `optional.none()` and each call of a generic function get type
 * variables. Their first use binds them, and a later use may widen the binding, up to `dyn`.
 */
import { dyn, errorType, isSameType, typeNamed, type Type } from '../cel-type';
import { ExpressionError } from '../syntax';

/** Only objects and opaque types such as timestamps can be null, whatever a schema's `nullable`. */
const NEVER_NULL = ['bool', 'bytes', 'double', 'int', 'uint', 'list', 'map', 'string', 'type'];

/** Each `.map(x, {x: x})` doubles a type, so both one type and the whole check need a bound. */
const TYPE_SIZE_MAX = 2_000;
const STEPS_MAX = 10_000_000;

export function isVariable({ name }: Type): boolean {
  return name.startsWith('_var');
}

/** Whether a type fits every other. */
export function isDynamic({ name }: Type): boolean {
  return name === dyn.name || name === errorType.name;
}

/** The less specific of two compatible types. */
export function moreGeneral(a: Type, b: Type): Type {
  return saysNoMore(a, b) ? a : b;
}

function saysNoMore(a: Type, b: Type): boolean {
  if (a.name === dyn.name || isVariable(a)) return true;
  if (a.name !== b.name || a.id !== b.id) return false;
  return a.name === 'type' || a.of.every((each, i) => saysNoMore(each, b.of[i] ?? dyn));
}

/** The type variables of one expression. */
export class Unifier {
  readonly #bindings = new Map<string, Type>();
  /** The previous bindings of the variables that the current unification changed, to undo it. */
  readonly #trail: (readonly [name: string, earlier: Type | undefined])[] = [];
  #variableCount = 0;
  #steps = 0;

  newVariable(): Type {
    return typeNamed(`_var${this.#variableCount++}`);
  }

  /** The types of a signature, with new variables for its letters. */
  instantiate(types: readonly Type[], letters = new Map<string, Type>()): readonly Type[] {
    return types.map((type) => {
      if (type.of.length > 0) return { ...type, of: this.instantiate(type.of, letters) };
      if (type.name.length > 1) return type;
      return letters.getOrInsertComputed(type.name, () => this.newVariable());
    });
  }

  /** Whether each type fits its counterpart. Variables are bound only if all do. */
  unify(given: readonly Type[], wanted: readonly Type[]): boolean {
    const isFit = this.#allFit(given, wanted);
    const changes = this.#trail.splice(0).reverse();
    for (const [name, earlier] of isFit ? [] : changes) {
      if (earlier === undefined) this.#bindings.delete(name);
      else this.#bindings.set(name, earlier);
    }
    return isFit;
  }

  /** The type with what is known about its variables. Those still open become `unbound`. */
  resolve(type: Type, unbound?: Type): Type {
    const end = Math.min(STEPS_MAX, this.#steps + TYPE_SIZE_MAX);
    const visit = (each: Type): Type => {
      this.#step(end);
      if (each.of.length > 0) return { ...each, of: each.of.map(visit) };
      if (!isVariable(each)) return each;
      const bound = this.#bindings.get(each.name);
      return bound === undefined ? (unbound ?? each) : visit(bound);
    };
    return visit(type);
  }

  #step(end = STEPS_MAX): void {
    if (++this.#steps > end) throw new ExpressionError('the types are too complex', 0);
  }

  #allFit(as: readonly Type[], bs: readonly Type[]): boolean {
    return as.length === bs.length && as.every((a, i) => this.#fits(a, bs[i] ?? dyn));
  }

  #fits(a: Type, b: Type): boolean {
    this.#step();
    if (isVariable(b)) {
      const wasBound = this.#bindings.has(b.name);
      if (this.#bind(b, a)) return true;
      if (wasBound) return false;
    }
    if (isVariable(a)) return this.#bind(a, b);
    if (isDynamic(a) || isDynamic(b)) return true;
    if (a.name === 'null' || b.name === 'null') {
      return !isVariable(b) && !NEVER_NULL.includes(a.name) && !NEVER_NULL.includes(b.name);
    }
    if (a.name !== b.name || a.id !== b.id) return false;
    return a.name === 'type' || this.#allFit(a.of, b.of);
  }

  #bind(variable: Type, type: Type): boolean {
    const bound = this.#bindings.get(variable.name);
    if (type.name === variable.name || (bound && isSameType(type, bound))) return true;
    if (bound !== undefined && !this.#fits(type, bound)) return false;
    const general = bound === undefined ? type : moreGeneral(type, bound);
    if (this.#occurs(variable, general)) return bound !== undefined;
    this.#trail.push([variable.name, this.#bindings.get(variable.name)]);
    this.#bindings.set(variable.name, general);
    return true;
  }

  #occurs(variable: Type, type: Type): boolean {
    this.#step();
    if (type.name === variable.name) return true;
    const bound = this.#bindings.get(type.name);
    return (bound === undefined ? type.of : [bound]).some((each) => this.#occurs(variable, each));
  }
}
