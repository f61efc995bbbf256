/** Walks a state that `isJsonLike` accepts, as `JSON.stringify` would see it. */
import { describePart } from './state-survey';
import { isJsonLike } from './value-codec';

/** An object that a state reaches twice, and that JSON would turn into two. */
export interface Sharing {
  readonly description: string;
  /** Whether it is frozen throughout, so that the two would stay equal. */
  readonly isConstant: boolean;
}

/** The first shared object that can change, or else any shared object. */
export function findSharing(state: unknown): Sharing | undefined {
  const constancy = new Map<object, boolean>();
  const path: string[] = [];
  let found: Sharing | undefined;
  const visit = (value: unknown): boolean => {
    if (typeof value !== 'object' || value === null) return true;
    let isConstant = constancy.get(value);
    if (isConstant === undefined) {
      isConstant = Object.isFrozen(value);
      // Not the named properties of an array, which `isJsonLike` has not checked.
      for (const [key, child] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
        path.push(String(key));
        isConstant = visit(child) && isConstant;
        path.pop();
      }
      constancy.set(value, isConstant);
    } else if (found === undefined || (found.isConstant && !isConstant)) {
      found = { description: describePart(path, 'a shared reference'), isConstant };
    }
    return isConstant;
  };
  visit(state);
  return found;
}

/** Describes a shared reference that 0.3.0 would copy; empty if none. It rejects all but JSON. */
export function sharedPartOf(state: unknown): string {
  return isJsonLike(state) ? (findSharing(state)?.description ?? '') : '';
}

/** Plain objects and arrays with the same enumerable values, shared as in `value`. */
export function plainCopy(value: unknown, copies = new Map<object, unknown>()): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (!copies.has(value)) {
    const copy = Array.isArray(value)
      ? Array.from(value, (child) => plainCopy(child, copies))
      : Object.fromEntries(
          Object.entries(value).map(([k, child]) => [k, plainCopy(child, copies)]),
        );
    copies.set(value, copy);
  }
  return copies.get(value);
}
