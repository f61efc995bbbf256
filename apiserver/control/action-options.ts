/** Validates the options of an action, as faults and Pod rules have them. */
import { stringifyJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { badRequest } from '../machinery/status';
import { oneOf } from './query';

/** The values that an option takes. */
export interface OptionType {
  /** Completes "must be". */
  readonly expected: string;
  readonly accepts: (value: Json | undefined) => boolean;
}

/** The options that an action takes, besides `match`. */
export interface ActionOptions<Name extends string> {
  readonly options: readonly Name[];
  readonly required?: Name;
}

/** An integer in a closed range. */
export function integerOption(min: number, max = 2 ** 31 - 1): OptionType {
  return {
    expected: `an integer from ${min} to ${max}`,
    accepts: (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
  };
}

/** Rejects an unknown, invalid or missing option with a 400. The caller checks `match`. */
export function checkOptions<Name extends string>(
  body: JsonObject,
  { action, options, required }: ActionOptions<Name> & { readonly action: string },
  types: Readonly<Record<Name, OptionType>>,
): void {
  for (const [key, value] of Object.entries(body)) {
    if (key === 'action' || key === 'match') continue;
    const name = oneOf(`${action} option`, key, ['match', ...options]) as Name;
    if (types[name].accepts(value)) continue;
    const given = stringifyJson(value ?? null);
    const shown = given.length > 100 ? `${given.slice(0, 100)}...` : given;
    throw badRequest(`${name} must be ${types[name].expected}, got ${shown}`);
  }
  if (required !== undefined && body[required] === undefined) {
    throw badRequest(`action "${action}" requires the option "${required}"`);
  }
}
