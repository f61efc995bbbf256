/**
 * Assertions that stay on in production. They state facts about the program, never about its input:
 * a failed one is a bug, and ends the process.
 */

/** A violated invariant. Only `bin/` catches it, to log it and exit. */
export class InvariantError extends Error {
  override readonly name = 'InvariantError';
  readonly values: Readonly<Record<string, unknown>>;

  constructor(message: string, values: Readonly<Record<string, unknown>> = {}) {
    super(`${message}${describe(values)}`);
    this.values = values;
  }
}

function describe(values: Readonly<Record<string, unknown>>): string {
  const parts = Object.entries(values).map(([name, value]) => `${name}=${String(value)}`);
  return parts.length === 0 ? '' : `: ${parts.join(' ')}`;
}

/** Throws an {@link InvariantError}: what must hold, and the values that show it does not. */
export function assert(
  condition: boolean,
  mustHold: string,
  values?: Readonly<Record<string, unknown>>,
): asserts condition {
  if (!condition) throw new InvariantError(mustHold, values);
}

/** Exhaustiveness check for a switch over a union: fails to compile if a case is missing. */
export function assertNever(value: never): never {
  throw new InvariantError('every member of the union is handled', {
    value: JSON.stringify(value),
  });
}
