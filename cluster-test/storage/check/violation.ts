/** How a check fails. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { toPlain } from '../model/plain';

export function expect(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new Error(otherwise);
}

/** Compares the store's response with the model's, and names the first field that differs. */
export function expectSame(what: string, found: unknown, wanted: unknown): void {
  const difference = firstDifference(toPlain(found), toPlain(wanted), '');
  if (difference !== undefined) throw new Error(`${what} differs${difference}`);
}

function firstDifference(found: unknown, wanted: unknown, path: string): string | undefined {
  if (isDeepStrictEqual(found, wanted)) return undefined;
  if (!isObject(found) || !isObject(wanted)) {
    return `${path && ` at ${path}`}: the store has ${show(found)}, and the model ${show(wanted)}`;
  }
  for (const name of new Set([...Object.keys(found), ...Object.keys(wanted)])) {
    const difference = firstDifference(found[name], wanted[name], `${path}.${name}`);
    if (difference !== undefined) return difference;
  }
  return ' in its type';
}

function isObject(item: unknown): item is Record<string, unknown> {
  return typeof item === 'object' && item !== null;
}

export function show(item: unknown): string {
  const limits = { depth: 6, maxStringLength: 16, maxArrayLength: 4 };
  return inspect(item, { ...limits, compact: true, breakLength: Infinity });
}
