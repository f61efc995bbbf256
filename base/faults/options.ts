/** Validates an action with its options and its `match`, as faults and Pod rules have them. */
import { nearestName } from '../arguments/typos';

/** The values that an option takes. */
export interface OptionType {
  /** Completes "must be". */
  readonly expected: string;
  readonly accepts: (value: unknown) => boolean;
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

/** The options that say which of the matching requests a fault fires on. */
export const SCHEDULE_TYPES = {
  times: integerOption(1),
  after: integerOption(0),
  probability: {
    expected: 'a number from 0 to 1',
    accepts: (value) => typeof value === 'number' && value >= 0 && value <= 1,
  },
  seed: {
    expected: 'a number or a string',
    accepts: (value) => typeof value === 'number' || typeof value === 'string',
  },
} satisfies Record<string, OptionType>;

/** The options of an action that takes time. */
export const DURATION_TYPES = { ms: integerOption(0), jitterMs: integerOption(0) };

export const SCHEDULE = ['times', 'after', 'probability', 'seed'] as const;
export const TIMED = ['ms', 'jitterMs', ...SCHEDULE] as const;

/** Whether a value equals a pattern, or starts with one that ends in `*`. True without patterns. */
export function matchesPattern(patterns: readonly string[] | undefined, value: string): boolean {
  if (patterns === undefined) return true;
  return patterns.some((pattern) =>
    pattern.endsWith('*') ? value.startsWith(pattern.slice(0, -1)) : pattern === value,
  );
}

/** The checks, which throw their user's kind of error. */
export class OptionChecks {
  readonly #reject: (message: string) => Error;
  readonly #show: (value: unknown) => string;

  constructor(reject: (message: string) => Error, show: (value: unknown) => string) {
    this.#reject = reject;
    this.#show = show;
  }

  /** Returns `value` if it is one of `choices`. The error lists them, and names the nearest. */
  oneOf<Choice extends string>(what: string, value: unknown, choices: readonly Choice[]): Choice {
    const choice = choices.find((each) => each === value);
    if (choice !== undefined) return choice;
    const problem =
      value === undefined ? `missing ${what}` : `unknown ${what} ${this.#show(value)}`;
    const listed = `${problem} (supported: ${choices.join(', ') || 'none'})`;
    const nearest = typeof value === 'string' ? nearestName(value, choices) : undefined;
    throw this.#reject(nearest === undefined ? listed : `${listed}. Did you mean "${nearest}"?`);
  }

  /** Rejects an unknown, invalid or missing option. The caller checks `match`. */
  options<Name extends string>(
    body: Readonly<Record<string, unknown>>,
    { action, options, required }: ActionOptions<Name> & { readonly action: string },
    types: Readonly<Record<Name, OptionType>>,
  ): void {
    for (const [key, value] of Object.entries(body)) {
      if (key === 'action' || key === 'match') continue;
      const name = this.oneOf(`${action} option`, key, ['match', ...options]) as Name;
      if (types[name].accepts(value)) continue;
      const given = this.#show(value ?? null);
      const shown = given.length > 100 ? `${given.slice(0, 100)}...` : given;
      throw this.#reject(`${name} must be ${types[name].expected}, got ${shown}`);
    }
    if (required !== undefined && body[required] === undefined) {
      throw this.#reject(`action "${action}" requires the option "${required}"`);
    }
    if (body['jitterMs'] !== undefined && body['ms'] === undefined) {
      throw this.#reject('jitterMs requires the option "ms"');
    }
  }

  /** The strings of a match option, which is one string or a list. */
  matchValues(field: string, value: unknown): string[] {
    const list: readonly unknown[] = Array.isArray(value) ? value : [value];
    const texts = list.filter((each) => typeof each === 'string');
    if (texts.length > 0 && texts.length === list.length) return texts;
    throw this.#reject(`match.${field} must be a string or a non-empty list of strings`);
  }

  /** Rejects what {@link matchesPattern} would take literally by mistake. */
  patterns(patterns: readonly (string | undefined)[]): void {
    const invalid = patterns.find((pattern) => pattern?.slice(0, -1).includes('*'));
    if (invalid === undefined) return;
    throw this.#reject(`invalid pattern ${this.#show(invalid)}: "*" is allowed only at the end`);
  }
}
