/** Turns a test's filter into query parameters. The server validates their names and values. */
import type { Query } from '../../admin/api/client';
import { isOptions } from '../../base/arguments/check-fields';

const SCALARS = ['string', 'number', 'boolean'];

/**
 * Throws a `TypeError` for what a query cannot carry. A predicate or an empty list would match
 * everything, and a regular expression nothing, so an assertion could pass by mistake.
 */
export function queryOf(method: string, filter: unknown = {}): Query {
  if (!isOptions(filter)) throw new TypeError(`${method}: expected an object of fields to match`);
  for (const [name, value] of Object.entries(filter)) {
    if (value === undefined) continue;
    const values = [value].flat();
    if (values.length > 0 && values.every((each) => SCALARS.includes(typeof each))) continue;
    throw new TypeError(
      `${method}: "${name}" must be a string, a number, a boolean or a non-empty list of them`,
    );
  }
  return filter as Query;
}
