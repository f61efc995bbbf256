/** The 403 with which plugins reject a write. */
import { forbidden, type ApiError } from '../../machinery/status';
import type { AdmissionAttributes } from '../plugin';

/** A Forbidden error of the form `pods "a" is forbidden: …`. */
export function refusal(attributes: AdmissionAttributes, why: string): ApiError {
  return forbidden(attributes.resource, displayName(attributes), why);
}

/** The object's name in a message. A name that is yet to be generated is shown by its prefix. */
export function displayName({ name, object }: AdmissionAttributes): string {
  return name || (object?.metadata.generateName ?? '') || 'Unknown';
}

/** Several reasons as one: `a`, or `[a, b]`. */
export function reasonsAsOne(reasons: readonly string[]): string {
  const texts = [...new Set(reasons)];
  return texts.length === 1 ? (texts[0] ?? '') : `[${texts.join(', ')}]`;
}
