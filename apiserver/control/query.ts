/** Typed query parameters of control routes. An invalid value is a 400. */
import { badRequest, quoted } from '../machinery/status';
import { CHECKS } from './action-options';

/** A non-negative integer; undefined if the parameter is absent. */
export function integerQuery(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw badRequest(`${name} must be a non-negative integer, got ${quoted(text)}`);
}

/** An integer from `min` to `max`; undefined if the parameter is absent. */
export function rangeQuery(
  query: URLSearchParams,
  name: string,
  { min, max }: { readonly min: number; readonly max: number },
): number | undefined {
  const value = integerQuery(query, name);
  if (value === undefined || (value >= min && value <= max)) return value;
  throw badRequest(`${name} must be from ${min} to ${max}, got ${value}`);
}

/** Reads a parameter that must be one of `choices`; undefined if it is absent. */
export function choiceQuery<Choice extends string>(
  query: URLSearchParams,
  name: string,
  choices: readonly Choice[],
): Choice | undefined {
  const text = query.get(name);
  return text === null ? undefined : oneOf(name, text, choices);
}

/** A parameter that must be present and not empty. */
export function requiredQuery(query: URLSearchParams, name: string): string {
  const text = query.get(name) ?? '';
  if (text === '') throw badRequest(`the option "${name}" requires a value`);
  return text;
}

/** Returns `value` if it is one of `choices`. The error lists them, and names the nearest. */
export function oneOf<Choice extends string>(
  what: string,
  value: unknown,
  choices: readonly Choice[],
): Choice {
  return CHECKS.oneOf(what, value, choices);
}

/** `true` or `false`; false if the parameter is absent. */
export function booleanQuery(query: URLSearchParams, name: string): boolean {
  return choiceQuery(query, name, ['true', 'false']) === 'true';
}
