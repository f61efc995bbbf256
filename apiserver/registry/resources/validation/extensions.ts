/**
 * What extends the API server: webhooks, admission policies, flow control (k8s:
 * admissionregistration, flowcontrol).
 */
import { policyErrors } from '../../../admission';
import { invalidField, requiredField } from '../../../machinery/field-error';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import { dns1035LabelProblems, dnsSubdomainProblems } from '../../../machinery/name-validation';
import type { JsonObject } from '../../../machinery/object';
import { listAt, textAt, valueAt } from '../fields';
import { type Validation } from './change';
import {
  all,
  distinct,
  each,
  fields,
  number,
  object,
  oneOf,
  required,
  text,
  type Check,
  type FieldErrors,
} from './check';
import { dnsSubdomain } from './formats';

/** A wildcard stands alone. `what` is for the text. */
function aloneIfWildcard(what: string): Check {
  return (value, at) => {
    const list = listAt(value);
    if (list.length < 2 || !list.includes('*')) return [];
    return [invalidField(at, value, `if '*' is present, must not specify other ${what}`)];
  };
}

const ruleFields = {
  apiGroups: all(required(), aloneIfWildcard('API groups')),
  apiVersions: all(required(each(required())), aloneIfWildcard('API versions')),
  resources: required(each(required())),
  scope: oneOf('*', 'Cluster', 'Namespaced'),
};

const rule = fields({
  operations: all(
    required(),
    aloneIfWildcard('operations'),
    each(oneOf('*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE')),
  ),
  ...ruleFields,
});

const fullName = text((name) => {
  const problems = dnsSubdomainProblems(name);
  if (problems.length > 0) return [problems.join(',')];
  const detail = 'should be a domain with at least three segments separated by dots';
  return name.split('.').length < 3 ? [detail] : [];
});

const clientConfig = object((config, at) => {
  const { url, service } = config;
  if ((url === undefined) === (service === undefined)) {
    return [requiredField(at, 'exactly one of url or service is required')];
  }
  if (service !== undefined) {
    return fields({
      name: required(undefined, 'service name is required'),
      namespace: required(undefined, 'service namespace is required'),
    })(service, `${at}.service`);
  }
  const scheme = /^([a-z]+):/.exec(textAt(url))?.[1] ?? '';
  const detail = "'https' is the only allowed URL scheme; desired format: https://host[/path]";
  return scheme === 'https' ? [] : [invalidField(`${at}.url`, scheme, detail)];
});

const reviewVersions = all(
  required(each(text(dns1035LabelProblems)), 'must specify one of v1, v1beta1'),
  (value, at) => {
    const list = listAt(value);
    const isKnown = list.length === 0 || list.includes('v1') || list.includes('v1beta1');
    return isKnown ? [] : [invalidField(at, value, 'must include at least one of v1, v1beta1')];
  },
);

const webhooks = fields({
  webhooks: all(
    each(
      fields({
        name: required(fullName),
        rules: each(rule),
        failurePolicy: oneOf('Fail', 'Ignore'),
        matchPolicy: oneOf('Equivalent', 'Exact'),
        sideEffects: required(
          oneOf('None', 'NoneOnDryRun'),
          'must specify one of None, NoneOnDryRun',
        ),
        timeoutSeconds: number(
          (seconds) => seconds >= 1 && seconds <= 30,
          'the timeout value must be between 1 and 30 seconds',
        ),
        namespaceSelector: labelSelectorErrors,
        objectSelector: labelSelectorErrors,
        reinvocationPolicy: oneOf('IfNeeded', 'Never'),
      }),
      object((webhook, at) => [
        ...clientConfig(webhook['clientConfig'] ?? {}, `${at}.clientConfig`),
        ...reviewVersions(webhook['admissionReviewVersions'], `${at}.admissionReviewVersions`),
      ]),
    ),
    distinct('name'),
  ),
});

const matchConstraints = fields({
  resourceRules: required(each(rule)),
  matchPolicy: oneOf('Equivalent', 'Exact'),
  namespaceSelector: labelSelectorErrors,
  objectSelector: labelSelectorErrors,
});

const policy = fields({
  spec: fields({
    failurePolicy: required(oneOf('Fail', 'Ignore')),
    matchConstraints: required(matchConstraints),
  }),
});

/** A policy that checks nothing. */
const somethingToCheck = object((found) => {
  const lists = ['validations', 'auditAnnotations'];
  if (lists.some((name) => listAt(found, 'spec', name).length > 0)) return [];
  const detail = 'validations or auditAnnotations must contain at least one item';
  return lists.map((name) => requiredField(`spec.${name}`, detail));
});

const policyBinding = fields({ spec: fields({ policyName: required(dnsSubdomain) }) });

const validationActions = fields({
  spec: fields({ validationActions: required(each(oneOf('Audit', 'Deny', 'Warn'))) }),
});

const flowSchema = fields({
  spec: fields({ priorityLevelConfiguration: required(fields({ name: required(dnsSubdomain) })) }),
});

const priorityLevel = fields({ spec: fields({ type: required(oneOf('Exempt', 'Limited')) }) });

/** `v1.example.com` is version v1 of the group example.com. */
function apiServiceErrors(service: JsonObject): FieldErrors {
  const [group, version] = [textAt(service, 'spec', 'group'), textAt(service, 'spec', 'version')];
  const name = textAt(service, 'metadata', 'name');
  const wanted = `${version}.${group}`;
  const errors = required()(valueAt(service, 'spec', 'version'), 'spec.version');
  if (errors.length > 0 || name === wanted) return errors;
  const detail = 'must be `spec.version+"."+spec.group`: ' + JSON.stringify(wanted);
  return [invalidField('metadata.name', name, detail)];
}

/** By resource. */
export const extensionValidations: Readonly<Record<string, Validation>> = {
  apiservices: { check: object(apiServiceErrors) },
  flowschemas: { check: flowSchema },
  mutatingadmissionpolicies: { check: policy },
  mutatingadmissionpolicybindings: { check: policyBinding },
  mutatingwebhookconfigurations: { check: webhooks },
  prioritylevelconfigurations: { check: priorityLevel },
  validatingadmissionpolicies: {
    check: all(
      policy,
      somethingToCheck,
      object((found) => policyErrors({ metadata: {}, ...found })),
    ),
  },
  validatingadmissionpolicybindings: { check: all(policyBinding, validationActions) },
  validatingwebhookconfigurations: { check: webhooks },
};
