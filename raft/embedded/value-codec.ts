/**
 * Commands, and messages between members, as bytes: 0 and JSON text, or 1 and raw bytes.
 *
 * `JSON.stringify` silently turns a Map into `{}` and NaN into `null`, which would change the
 * command. So values that do not survive the round trip are rejected.
 */
import { types } from 'node:util';
import { isOptions, show } from '../../base/arguments/check-fields';
import { concatBytes, fromUtf8, utf8 } from '../../base/encoding/bytes';

const JSON_TAG = 0;
const BYTES_TAG = 1;

/** Throws a `TypeError` that names the first unsupported part of `value`, starting from `name`. */
export function encodeValue(value: unknown, name: string): Uint8Array {
  if (types.isUint8Array(value)) return concatBytes(Uint8Array.of(BYTES_TAG), value);
  const fault = findFault(value, new Map());
  if (fault !== undefined) {
    throw new TypeError(
      `${name} must be a JSON value or a Uint8Array, but ${name}${fault.path} is ${fault.found}`,
    );
  }
  return encodeJson(value);
}

/** Like {@link encodeValue}, without the check, for a value that is known to be JSON. */
export function encodeJson(value: unknown): Uint8Array {
  return concatBytes(Uint8Array.of(JSON_TAG), utf8(JSON.stringify(value)));
}

/** Returns a value that shares no memory with `bytes`. */
export function decodeValue(bytes: Uint8Array): unknown {
  const body = bytes.subarray(1);
  return bytes[0] === BYTES_TAG ? Buffer.from(body) : JSON.parse(fromUtf8(body));
}

interface Fault {
  readonly path: string;
  readonly found: string;
}

/** Checks a shared object once, since there can be exponentially many paths to it. */
function findFault(value: unknown, seen: Map<unknown, 'ancestor' | 'valid'>): Fault | undefined {
  if (value === null || typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (Number.isFinite(value)) return undefined;
  const isArray = Array.isArray(value);
  if (!isArray && !isPlainObject(value)) return { path: '', found: show(value) };
  if (seen.get(value) === 'valid') return undefined;
  if (seen.has(value)) return { path: '', found: 'a circular reference' };
  seen.set(value, 'ancestor');
  for (const [key, child] of isArray ? value.entries() : Object.entries(value)) {
    // An undefined property reads the same after it was dropped.
    const fault = child === undefined && !isArray ? undefined : findFault(child, seen);
    if (fault !== undefined) {
      return { ...fault, path: `${isArray ? `[${key}]` : `.${key}`}${fault.path}` };
    }
  }
  seen.set(value, 'valid');
  return undefined;
}

/**
 * Whether a value is a plain object, in any realm. An instance of a class would lose its methods.
 */
function isPlainObject(value: unknown): value is object {
  if (!isOptions(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
