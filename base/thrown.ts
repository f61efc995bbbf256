/** What a user's code throws can be anything. Even `String` and `instanceof` may throw for it. */

/** Like `String`, but never throws. */
export function describeThrown(value: unknown): string {
  for (const describe of [String, JSON.stringify]) {
    try {
      const text: unknown = describe(value);
      if (typeof text === 'string') return text;
    } catch {
      // The value has no prototype, or a getter or proxy trap has thrown.
    }
  }
  return 'a value that cannot be printed';
}

/** The value if it is an `Error`, or else an `Error` with it as the cause. Never throws. */
export function toError(value: unknown): Error {
  try {
    if (value instanceof Error) return value;
  } catch {
    // A proxy that is revoked, or whose trap has thrown.
  }
  return new Error(describeThrown(value), { cause: value });
}
