/** Lets a table of default objects say which objects, and which of their rules, need a gate. */
import type { FeatureGate, FeatureGates } from './feature-gates';

const conditions = new WeakMap<object, (gates: FeatureGates) => boolean>();

/** A copy of an object or rule that {@link objectsFor} keeps only if the gate has this value. */
export function onlyWith<T extends object>(gate: FeatureGate, item: T, value = true): T {
  const copy = { ...item };
  conditions.set(copy, (gates) => gates.isEnabled(gate) === value);
  return copy;
}

/** The objects that a server with these gates has, each with the `rules` that it has. */
export function objectsFor<T extends object>(gates: FeatureGates, objects: readonly T[]): T[] {
  const applies = (item: object): boolean => conditions.get(item)?.(gates) ?? true;
  return objects
    .filter(applies)
    .map((each) =>
      'rules' in each ? { ...each, rules: (each.rules as object[]).filter(applies) } : each,
    );
}
