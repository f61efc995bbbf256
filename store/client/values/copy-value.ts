/**
 * Copies a value for an asynchronous schema, which reads it after its owner may have changed it.
 * `structuredClone` would not do: it drops prototypes, turns a Buffer into a Uint8Array, and throws
 * on a function.
 */
import { types } from 'node:util';
import { isOptions } from '../../../base/arguments/check-fields';

const CHANGEABLE = { writable: true, configurable: true };

/** A deep copy. */
export interface ValueCopy {
  readonly value: unknown;
  /** False if it has an instance of a class, whose private state no copy can have. */
  readonly isExact: boolean;
}

/** Copies data and the public fields of instances. Other objects, such as a URL, are shared. */
export function copyValue(original: unknown): ValueCopy {
  const copies = new Map<object, object>();
  let isExact = true;
  const copy = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    const known = copies.get(value);
    if (known !== undefined) return known;
    const shell = shellOf(value);
    if (shell === undefined || isInstance(value, shell)) isExact = false;
    if (shell === undefined) return value;
    copies.set(value, shell);
    fill(shell, value, copy);
    const prototype = Object.getPrototypeOf(value) as object | null;
    return Object.setPrototypeOf(shell, prototype) as object;
  };
  const value = copy(original);
  return { value, isExact };
}

/** An object of the same built-in kind, without its members. Undefined for an unknown kind. */
function shellOf(value: object): object | undefined {
  if (Array.isArray(value)) return new Array<unknown>(value.length);
  if (isOptions(value)) return {};
  if (types.isDate(value)) return structuredClone(value);
  if (types.isMap(value)) return new Map();
  if (types.isSet(value)) return new Set();
  if (Buffer.isBuffer(value)) return Buffer.from(value);
  if (types.isTypedArray(value)) return value.slice();
  return types.isArrayBuffer(value) ? value.slice(0) : undefined;
}

function fill(shell: object, value: object, copy: (member: unknown) => unknown): void {
  if (types.isTypedArray(value)) return;
  if (types.isMap(value) && types.isMap(shell)) {
    for (const [key, member] of value) shell.set(copy(key), copy(member));
  } else if (types.isSet(value) && types.isSet(shell)) {
    for (const member of value) shell.add(copy(member));
  }
  for (const name of Reflect.ownKeys(value)) {
    if (name === 'length' && Array.isArray(value)) continue;
    const member = copy(Reflect.get(value, name));
    const enumerable = Object.prototype.propertyIsEnumerable.call(value, name);
    // Assigning is much faster, but to `__proto__` it would set the prototype.
    if (enumerable && !(name in shell)) (shell as Record<PropertyKey, unknown>)[name] = member;
    else Object.defineProperty(shell, name, { ...CHANGEABLE, value: member, enumerable });
  }
}

/** Counts prototypes, because under jest the caller's `Object` is not this module's. */
function isInstance(value: object, shell: object): boolean {
  return prototypeCount(value) > prototypeCount(shell);
}

function prototypeCount(value: object): number {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null ? 0 : 1 + prototypeCount(prototype);
}
