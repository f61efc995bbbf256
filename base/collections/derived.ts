/**
 * Derives a value from an object once, and keeps it as long as the object lives. A `WeakMap` would
 * do the same, but V8 keeps its values for one scavenge longer than their keys. That moves large,
 * short-lived buffers to the old generation, where only a full collection frees them.
 */
export function derivedOnce<Owner extends object, Rest extends unknown[], Value>(
  derive: (owner: Owner, ...rest: Rest) => Value,
): (owner: Owner, ...rest: Rest) => Value {
  const slot = Symbol('derived');
  return (owner, ...rest) => {
    if (!(slot in owner)) Object.defineProperty(owner, slot, { value: derive(owner, ...rest) });
    return (owner as Record<symbol, Value>)[slot] as Value;
  };
}
