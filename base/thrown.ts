/** What a user's code throws can be anything. Even `String` and `instanceof` may throw for it. */
import { isOverQuota } from './no-space';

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
  return Error.isError(value) ? value : new Error(describeThrown(value), { cause: value });
}

/** Also ends a chain of causes that is a cycle. */
const CAUSES_MAX = 8;
/** As `ENOSPC`. The codes of keelson and of Node.js have an underscore. */
const SYSTEM_CODE = /^E[A-Z0-9]+$/;

/**
 * An error's message, followed by whatever its causes add to it: their messages and system codes.
 * Never throws.
 */
export function describeWithCauses(error: unknown): string {
  let text = '';
  const pending = [error];
  for (let at = 0; at < Math.min(pending.length, CAUSES_MAX); at++) {
    const { message, code, causes } = partsOf(pending[at]);
    if (!text.includes(message)) text += text === '' ? message : ` (caused by: ${message})`;
    if (!text.includes(code)) text += ` (${code})`;
    pending.push(...causes.filter((cause) => cause !== undefined));
  }
  return text;
}

function partsOf(value: unknown): { message: string; code: string; causes: readonly unknown[] } {
  try {
    // Not `instanceof`, which fails for the errors of another realm.
    const { message, code, cause, errors } = value as Partial<Record<string, unknown>>;
    if (typeof message === 'string') {
      const named = isOverQuota(value as object) ? 'EDQUOT' : code;
      return {
        message,
        code: typeof named === 'string' && SYSTEM_CODE.test(named) ? named : '',
        causes: Array.isArray(errors) ? [cause, ...(errors as unknown[])] : [cause],
      };
    }
  } catch {
    // It is null, or a getter or proxy trap has thrown.
  }
  return { message: describeThrown(value), code: '', causes: [] };
}
