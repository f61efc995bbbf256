/**
 * Operational failures. Each layer has a closed table of codes in its own `errors.ts` and a
 * subclass-free constructor function; expected outcomes are values and never pass through here.
 */

/**
 * What is known about a write that failed: `none` means that it certainly did not happen, `unknown`
 * that it may have happened or may still happen.
 */
export type Outcome = 'none' | 'unknown';

/** The retry and outcome metadata of a {@link KeelsonError}. */
export interface KeelsonErrorOptions {
  readonly retriable: boolean;
  readonly outcome?: Outcome;
  readonly cause?: unknown;
  readonly details?: Readonly<Record<string, unknown>>;
}

const BRAND = Symbol.for('keelson.KeelsonError');

/** An operational failure with a code from its layer's table. */
export class KeelsonError<Code extends string = string> extends Error {
  override readonly name = 'KeelsonError';
  readonly code: Code;
  /** Whether the same request may succeed later unchanged. Says nothing about the outcome. */
  readonly retriable: boolean;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;

  /** A bundle has its own copy of this class, and so has a module that a test runner reloads. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (this !== KeelsonError) return Function.prototype[Symbol.hasInstance].call(this, value);
    try {
      return typeof value === 'object' && value !== null && Reflect.get(value, BRAND) === true;
    } catch {
      // A user's code has thrown a proxy.
      return false;
    }
  }

  static {
    Object.defineProperty(this.prototype, BRAND, { value: true });
  }

  constructor(code: Code, message: string, options: KeelsonErrorOptions) {
    super(message, options.cause === undefined ? {} : { cause: options.cause });
    this.code = code;
    this.retriable = options.retriable;
    this.outcome = options.outcome ?? 'none';
    this.details = options.details ?? {};
  }
}

/** Whether `error` is a {@link KeelsonError} with this code. */
export function hasCode<Code extends string>(
  error: unknown,
  code: Code,
): error is KeelsonError<Code> {
  return error instanceof KeelsonError && error.code === code;
}
