/** Reads single settings. Each function throws a `CommandError` that names the flag. */
import { CommandError } from '../../../base/failure';
import type { GoFlags } from '../../flags/go/go-flags';

/** Looks up a flag's value, or its default, in `choices`. */
export function choiceOf<T>(flags: GoFlags, name: string, choices: Readonly<Record<string, T>>): T {
  const text = flags.text(name) ?? '';
  const choice = [text, text.toLowerCase()].find((each) => Object.hasOwn(choices, each));
  if (choice !== undefined) return choices[choice] as T;
  throw new CommandError(
    `--${name} must be one of ${Object.keys(choices).join(', ')}, got "${text}".`,
  );
}

/** A count above zero. */
export function positive(flags: GoFlags, name: string): number {
  const value = flags.count(name) ?? 0;
  if (value === 0) throw new CommandError(`--${name} must be above 0.`);
  return value;
}

/** A value as one of keelson's parsers reads it. Its error names the flag. */
export function parsed<T>(flags: GoFlags, name: string, parse: (text: string) => T): T | undefined {
  const text = flags.text(name);
  try {
    return text === undefined ? undefined : parse(text);
  } catch (error) {
    throw new CommandError(`Invalid --${name} "${text}". ${(error as Error).message}`);
  }
}
