/** Validates the requested and the accepted names of a CRD. */
import { invalidField, requiredField, type FieldError } from '../../../machinery/field-error';
import { textAt, textsAt } from '../../../machinery/fields';
import { dns1035LabelProblems } from '../../../machinery/name-validation';
import type { Json } from '../../../machinery/object';

/** Validates the names that are set. */
export function nameErrors(names: Json | undefined, at: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  const check = (name: string, place: string): void => {
    const problems = dns1035LabelProblems(name);
    if (problems.length > 0) errors.push(invalidField(place, name, problems.join(',')));
  };
  for (const field of ['plural', 'singular']) {
    if (textAt(names, field) !== '') check(textAt(names, field), `${at}.${field}`);
  }
  for (const field of ['kind', 'listKind']) {
    const kind = textAt(names, field);
    const problems = kind === '' ? [] : dns1035LabelProblems(kind.toLowerCase());
    if (problems.length === 0) continue;
    const text = `may have mixed case, but should otherwise match: ${problems.join(',')}`;
    errors.push(invalidField(`${at}.${field}`, kind, text));
  }
  for (const [i, name] of textsAt(names, 'shortNames').entries()) {
    check(name, `${at}.shortNames[${String(i)}]`);
  }
  const listKind = textAt(names, 'listKind');
  if (listKind !== '' && listKind === textAt(names, 'kind')) {
    const text = 'kind and listKind may not be the same';
    errors.push(invalidField(`${at}.listKind`, listKind, text));
  }
  for (const [i, name] of textsAt(names, 'categories').entries()) {
    check(name, `${at}.categories[${String(i)}]`);
  }
  return errors;
}

/** The errors for required names that are missing. */
export function missingNames(names: Json | undefined, at: string): readonly FieldError[] {
  return ['plural', 'singular', 'kind', 'listKind']
    .filter((name) => textAt(names, name) === '')
    .map((name) => requiredField(`${at}.${name}`, ''));
}
