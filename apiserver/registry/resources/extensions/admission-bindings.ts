/** The bindings of admission policies (k8s: admissionregistration/validation). */
import { labelSelectorErrors } from '../../../machinery/label-validation';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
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
import { matchDefaults, matchResources, staticNameWarnings } from './admission-matching';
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

function policyBinding(extra: Check): KindRules {
  return {
    defaults: fill.inside('spec', fill.inside('matchResources', matchDefaults)),
    check: fields({
      spec: all(fields({ policyName: required(dnsSubdomain), paramRef, matchResources }), extra),
    }),
    warnings: staticNameWarnings,
  };
}

/** The defaults and validation of ValidatingAdmissionPolicyBindings. */
export const validatingBindingRules = policyBinding(
  fields({ validationActions: required(actions, 'at least one validation action is required') }),
);

/** The defaults and validation of MutatingAdmissionPolicyBindings. */
export const mutatingBindingRules = policyBinding(fields({ matchResources: mutableOperations }));
