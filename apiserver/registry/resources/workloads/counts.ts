/** Checks of fields that count pods. */
import type { FieldName } from '../../../machinery/field-names';
import { all, atLeast, fields, number, type Check } from '../validation/check';
import { atMostAllPercent, countOrPercent } from '../validation/formats';

/** None of these fields is negative. */
export function counts(...names: readonly FieldName[]): Check {
  return fields(Object.fromEntries(names.map((name) => [name, atLeast(0)])));
}

/** A count that is not negative, or a percentage of at most 100. */
export const countOrShare = all(countOrPercent, atMostAllPercent);

/** A number of at most `most`; `why` ends the message. */
export function upTo(most: number, why = ''): Check {
  return number((found) => found <= most, `must be less than or equal to ${most} ${why}`.trim());
}
