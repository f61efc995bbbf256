/** The bindings of admission policies (k8s: admissionregistration/validation). */
import { objectAt, textAt } from '../../../machinery/fields';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer } from '../printers/columns';
import { always } from '../validation/change';
import {
  all,
  each,
  fields,
  forbidden,
  isUnset,
  misplaced,
  oneOf,
  required,
  requiredPointer,
  when,
  type Check,
} from '../validation/check';
import { dnsSubdomain, pathSegment } from '../validation/formats';
import { listThat, uniqueItems } from '../validation/lists';
import { admissionConfiguration, matchDefaults, matchResources } from './admission-matching';
import { mutableOperations } from './admission-policies';

const exclusive = forbidden('name and selector are mutually exclusive');

const paramRef = all(
  fields({ name: pathSegment, selector: labelSelectorErrors }),
  when(
    ({ name, selector }) => !isUnset(name) && !isUnset(selector),
    fields({ name: exclusive, selector: exclusive }),
  ),
  when(
    ({ name }) => isUnset(name),
    misplaced('selector', requiredPointer('one of name or selector must be specified')),
  ),
  fields({ parameterNotFoundAction: required(oneOf('Deny', 'Allow')) }),
);

const actions = all(
  each(oneOf('Audit', 'Deny', 'Warn')),
  uniqueItems,
  listThat(
    (items) => !items.includes('Deny') || !items.includes('Warn'),
    'must not contain both Deny and Warn (repeating the same validation failure information ' +
      'in the API response and headers serves no purpose)',
  ),
);

const bindingPrinter = printer([column('PolicyName'), column('ParamRef')], (object) => {
  const reference = objectAt(object, 'spec', 'paramRef');
  const path = [textAt(reference, 'namespace') || '*', textAt(reference, 'name')];
  return [
    textAt(object, 'spec', 'policyName'),
    Object.keys(reference).length === 0 ? '<unset>' : path.join('/'),
  ];
});

function policyBinding(kind: string, extra: Check): GatedKind {
  return (gates) => ({
    ...admissionConfiguration(gates),
    kind,
    generationFields: ['spec'],
    defaults: fill.inside('spec', fill.inside('matchResources', matchDefaults)),
    validate: always(
      fields({
        spec: all(fields({ policyName: required(dnsSubdomain), paramRef, matchResources }), extra),
      }),
    ),
    printer: bindingPrinter,
  });
}

/** Describes ValidatingAdmissionPolicyBindings. */
export const validatingBindingKind = policyBinding(
  'ValidatingAdmissionPolicyBinding',
  fields({ validationActions: required(actions, 'at least one validation action is required') }),
);

/** Describes MutatingAdmissionPolicyBindings. */
export const mutatingBindingKind = policyBinding(
  'MutatingAdmissionPolicyBinding',
  fields({ matchResources: mutableOperations }),
);
