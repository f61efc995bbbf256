/** The field and label selectors of an access review (k8s: authorization/validation). */
import { invalidField, requiredField, type FieldError } from '../../machinery/field-error';
import { parseFieldTerms } from '../../machinery/field-selector';
import { listAt, objectsAt, textAt } from '../../machinery/fields';
import { parseLabelSelector } from '../../machinery/label-selector';
import { expressionErrors } from '../../machinery/label-validation';
import type { JsonObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';

interface SelectorKind {
  readonly name: string;
  parse(raw: string): unknown;
  requirementErrors(requirement: JsonObject, at: string): readonly FieldError[];
  /** An unknown operator is valid, but its requirement is ignored. */
  isUnderstood(requirement: JsonObject): boolean;
}

const KINDS: readonly SelectorKind[] = [
  {
    name: 'fieldSelector',
    parse: parseFieldTerms,
    requirementErrors: (requirement, at) => [
      ...(textAt(requirement, 'key') === ''
        ? [requiredField(`${at}.key`, 'must be specified')]
        : []),
      ...expressionErrors(requirement, at).filter(({ field }) => field === `${at}.values`),
    ],
    isUnderstood: (requirement) =>
      ['In', 'NotIn'].includes(textAt(requirement, 'operator')) &&
      listAt(requirement, 'values').length === 1,
  },
  {
    name: 'labelSelector',
    parse: parseLabelSelector,
    requirementErrors: (requirement, at) =>
      expressionErrors(requirement, at).filter(({ field }) => field !== `${at}.operator`),
    isUnderstood: (requirement) => expressionErrors(requirement, '').length === 0,
  },
];

/** The errors of both selectors of `spec.resourceAttributes`. */
export function selectorErrors(attributes: JsonObject): readonly FieldError[] {
  return KINDS.filter(({ name }) => attributes[name] !== undefined).flatMap((kind) => {
    const at = `spec.resourceAttributes.${kind.name}`;
    const raw = textAt(attributes, kind.name, 'rawSelector');
    const requirements = objectsAt(attributes, kind.name, 'requirements');
    if (requirements.length === 0) {
      const detail = `when ${at} is specified, requirements or rawSelector is required`;
      return raw === '' ? [requiredField(`${at}.requirements`, detail)] : [];
    }
    const detail = 'may not specified at the same time as requirements';
    return [
      ...(raw === '' ? [] : [invalidField(`${at}.rawSelector`, raw, detail)]),
      ...requirements.flatMap((each, i) =>
        kind.requirementErrors(each, `${at}.requirements[${i}]`),
      ),
    ];
  });
}

/** `status.evaluationError`, which names the selectors that were ignored; empty if none was. */
export function ignoredSelectors(attributes: JsonObject): string {
  return KINDS.flatMap((kind) => {
    const understood = objectsAt(attributes, kind.name, 'requirements').map((each) =>
      kind.isUnderstood(each),
    );
    if (!understood.includes(false) && parses(kind, textAt(attributes, kind.name, 'rawSelector')))
      return [];
    const extent = understood.includes(true) ? 'partially ignored' : 'ignored';
    return [`spec.resourceAttributes.${kind.name} ${extent} due to parse error`];
  }).join('; ');
}

function parses(kind: SelectorKind, raw: string): boolean {
  try {
    kind.parse(raw);
    return true;
  } catch (error) {
    if (isApiError(error)) return false;
    throw error;
  }
}
