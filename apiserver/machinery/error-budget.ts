/** Bounds the errors of one request: a body of 3 MiB can have millions, each with a long path. */
import { ApiError } from './status';

export const ERRORS_MAX = 100_000;

/** The characters of all errors together. */
export const ERROR_TEXT_MAX = 16 * 1024 * 1024;

/** The 422 for a validation that reached a limit, which `message` names. */
export class ValidationAborted extends ApiError {
  constructor(message: string) {
    super({ code: 422, reason: 'Invalid', message, details: {} });
  }
}

const EXCERPT_LENGTH = 1000;

/** Counts errors, and throws {@link ValidationAborted} beyond the limit. */
export class ErrorBudget {
  #first: string | undefined;
  #errors = 0;
  #text = 0;

  /** Counts the text of an error, and returns it. */
  spendOn(text: string): string {
    this.#first ??= text;
    this.#text += text.length;
    if (++this.#errors <= ERRORS_MAX && this.#text <= ERROR_TEXT_MAX) return text;
    const limit =
      this.#errors > ERRORS_MAX ? `${ERRORS_MAX} errors` : `${ERROR_TEXT_MAX} characters of errors`;
    const first = this.#first.slice(0, EXCERPT_LENGTH);
    throw new ValidationAborted(
      `the request exceeds the limit of ${limit}; the first is: ${first}`,
    );
  }
}
