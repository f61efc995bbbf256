/** Lets a table of default objects say which objects, and which of their rules, need a gate. */
import type { FeatureGate, FeatureGates } from './feature-gates';

const conditions = new WeakMap<object, (gates: FeatureGates) => boolean>();

function applies(item: object, gates: FeatureGates): boolean {
  return conditions.get(item)?.(gates) ?? true;
}

/** A copy of an object or rule that {@link objectsFor} keeps only if the gate has this value. */
export function onlyWith<T extends object>(gate: FeatureGate, item: T, value = true): T {
  const copy = { ...item };
  conditions.set(copy, (gates) => gates.isEnabled(gate) === value && applies(item, gates));
  return copy;
}

/** The objects that a server with these gates has, each with the `rules` that it has. */
export function objectsFor<T extends object>(gates: FeatureGates, objects: readonly T[]): T[] {
  const isKept = (item: object): boolean => applies(item, gates);
  return objects
    .filter(isKept)
    .map((each) =>
      'rules' in each ? { ...each, rules: (each.rules as object[]).filter(isKept) } : each,
    );
}
