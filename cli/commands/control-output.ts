/** Flags and output that the commands for faults, Pod rules and Nodes share. */
import type { Query } from '../../admin/api/client';
import type { TargetOptions } from '../../admin/api/target';
import { print, printJson } from '../output/print';

/** The common flags. The others are named after the fields and parameters of the routes. */
export interface ControlFlags extends TargetOptions {
  readonly output: 'text' | 'json';
}

/** The flags with these names that were given. */
export function pick(flags: ControlFlags, names: readonly string[]): Query {
  return Object.fromEntries(Object.entries(flags).filter(([name]) => names.includes(name)));
}

/** Prints the route's result or the text, as `--output` says. */
export function report({ output }: ControlFlags, result: object, text: string): void {
  if (output === 'json') printJson(result);
  else print(text);
}

/** A table cell of `name=value` pairs, on one line. */
export function pairs(fields: object): string {
  const texts = Object.entries(fields).map(([name, value]: [string, unknown]) => {
    const isMap = typeof value === 'object' && !Array.isArray(value);
    const text = String(value);
    return `${name}=${isMap || /\p{Cc}/u.test(text) ? JSON.stringify(value) : text}`;
  });
  return texts.join(' ') || '-';
}

/** `1 rule`, `2 rules`. */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
