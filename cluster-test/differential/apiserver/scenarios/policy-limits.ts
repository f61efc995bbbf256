/** Policy expressions that use up a cost budget. */
import type { JsonObject } from '../../../../apiserver/machinery/object';

const TEXT = `'${'a'.repeat(3000)}'`;

/** True, at 90,000 cost units and little time: `contains` is charged for both lengths. */
const COSTLY = `${TEXT}.contains(${TEXT})`;

/** An expression that is true and costs 900,000 units, just within the limit for one. */
export const EXPENSIVE = `[0, 1, 2, 3, 4, 5, 6, 7, 8, 9].all(i, ${COSTLY})`;

/** Returns `count` validations, conditions or annotations. */
export function repeated(count: number, make: (name: string) => JsonObject): JsonObject[] {
  return Array.from({ length: count }, (_, index) => make(`n${index}`));
}
