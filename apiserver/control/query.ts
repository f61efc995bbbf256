/** Typed query parameters of control routes. An invalid value is a 400. */
import { badRequest, quoted } from '../machinery/status';

/** A non-negative integer; undefined if the parameter is absent. */
export function integerQuery(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  if (text === null) return undefined;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw badRequest(`${name} must be a non-negative integer, got ${quoted(text)}`);
}

/** One of `choices`; undefined if the parameter is absent. */
export function choiceQuery<Choice extends string>(
  query: URLSearchParams,
  name: string,
  choices: readonly Choice[],
): Choice | undefined {
  const text = query.get(name);
  const choice = choices.find((each) => each === text);
  if (text === null || choice !== undefined) return choice;
  throw badRequest(`unknown ${name} ${quoted(text)} (supported: ${choices.join(', ')})`);
}

/** `true` or `false`; false if the parameter is absent. */
export function booleanQuery(query: URLSearchParams, name: string): boolean {
  return choiceQuery(query, name, ['true', 'false']) === 'true';
}
