/** Errors that older versions report at another path, with another reason, or not at all. */
import type { FeatureGate, FeatureGates } from '../../../features';
import type { FieldError } from '../../../machinery/field-error';
import type { FieldErrors } from './check';

/** How one error is reported while a change is off. */
export interface OlderCause {
  readonly before: FeatureGate;
  /** Matches the error as `field: message`. */
  readonly error: RegExp;
  readonly was: (error: FieldError) => FieldErrors;
}

/** The errors as a server with these gates reports them. */
export function withOlderCauses(
  gates: FeatureGates,
  causes: readonly OlderCause[],
  errors: FieldErrors,
): FieldErrors {
  return errors.flatMap((found) => {
    const cause = causes.find(
      ({ before, error }) =>
        !gates.isEnabled(before) && error.test(`${found.field}: ${found.message}`),
    );
    return cause?.was(found) ?? [found];
  });
}
