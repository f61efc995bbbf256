/** Errors addressed to an operator, and the one-line description of any error. */
import { InvariantError } from './assert';
import { KeelsonError } from './error';
import { describeWithCauses } from './thrown';

/** A failure whose message is complete for a user: what, why, and what to do. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
}

/** Describes an error and its causes for a user, and says so if it is a bug in keelson. */
export function describeFailure(error: unknown): string {
  if (!Error.isError(error)) return String(error);
  if (error instanceof CommandError) return error.message;
  const text = describeWithCauses(error);
  if (error instanceof KeelsonError) return text;
  if ('code' in error && typeof error.code === 'string' && !(error instanceof InvariantError)) {
    return text;
  }
  return `${text} (this is a bug in keelson: ${error.name}; set KEELSON_DEBUG=1 for a stack trace)`;
}
