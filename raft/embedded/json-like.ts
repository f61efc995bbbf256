/** Walks a state that `isJsonLike` accepts, as `JSON.stringify` would see it. */

/** Whether it reaches an object twice, which JSON would turn into two. */
export function hasSharing(value: unknown, seen = new Set<object>()): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (seen.has(value)) return true;
  seen.add(value);
  // Not the named properties of an array, which `isJsonLike` has not checked.
  const children: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  return children.some((child) => hasSharing(child, seen));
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
