/** Where pods may run: node selectors, affinity, tolerations, spreading (k8s: core/validation). */
import type { FeatureGates } from '../../../features';
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../machinery/field-error';
import type { FieldName } from '../../../machinery/field-names';
import { listAt, numberAt, objectAt, textAt, textsAt, valueAt } from '../../../machinery/fields';
import { labelErrors, labelSelectorErrors } from '../../../machinery/label-validation';
import { dnsSubdomainProblems, labelValueProblems } from '../../../machinery/name-validation';
import type { JsonObject } from '../../../machinery/object';
import {
  all,
  alwaysOneOf,
  between,
  each,
  fields,
  number,
  object,
  oneOf,
  orEmpty,
  orZero,
  present,
  required,
  textThat,
  type Check,
  type FieldErrors,
} from './check';
import { dnsLabel, qualifiedName } from './formats';
import type { OlderCause } from './older-causes';

const labelKey = orEmpty(qualifiedName);

/** A positive number. */
export const greaterThanZero = number((found) => found > 0, 'must be greater than zero');

const weight = number((found) => found > 0 && found <= 100, 'must be in the range 1-100');

/** One term on a node's labels. `isStrict`: values must be able to match. */
function nodeRequirement(isStrict: boolean): Check {
  return object((requirement, at) => {
    const values = listAt(requirement, 'values').map((value) => textAt(value));
    const operator = textAt(requirement, 'operator');
    const errors = [...nodeOperatorErrors(operator, values.length, at)];
    errors.push(...labelKey(requirement['key'], `${at}.key`));
    for (const [i, value] of (isStrict ? values : []).entries()) {
      for (const problem of labelValueProblems(value)) {
        errors.push(invalidField(`${at}.values[${String(i)}]`, value, problem));
      }
    }
    return errors;
  });
}

function nodeOperatorErrors(operator: string, count: number, at: string): FieldErrors {
  switch (operator) {
    case 'In':
    case 'NotIn':
      return count > 0
        ? []
        : [requiredField(`${at}.values`, "must be specified when `operator` is 'In' or 'NotIn'")];
    case 'Exists':
    case 'DoesNotExist':
      return count === 0
        ? []
        : [
            forbiddenField(
              `${at}.values`,
              "may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
            ),
          ];
    case 'Gt':
    case 'Lt':
      return count === 1
        ? []
        : [
            requiredField(
              `${at}.values`,
              "must be specified single value when `operator` is 'Lt' or 'Gt'",
            ),
          ];
    default:
      return [invalidField(`${at}.operator`, operator, 'not a valid selector operator')];
  }
}

/** A node's only selectable field is its name. */
const nodeFieldRequirement = object((requirement, at) => {
  const values = listAt(requirement, 'values').map((value) => textAt(value));
  const operator = textAt(requirement, 'operator');
  const errors: FieldErrors[number][] = [];
  if (operator !== 'In' && operator !== 'NotIn') {
    errors.push(invalidField(`${at}.operator`, operator, 'not a valid selector operator'));
  } else if (values.length !== 1) {
    const detail =
      "must be only one value when `operator` is 'In' or 'NotIn' for node field selector";
    errors.push(requiredField(`${at}.values`, detail));
  }
  const key = textAt(requirement, 'key');
  if (key !== 'metadata.name') {
    return [...errors, invalidField(`${at}.key`, key, 'not a valid field selector key')];
  }
  for (const [i, value] of values.entries()) {
    for (const problem of dnsSubdomainProblems(value)) {
      errors.push(invalidField(`${at}.values[${String(i)}]`, value, problem));
    }
  }
  return errors;
});

const nodeTerm = (isStrict: boolean): Check =>
  fields({
    matchExpressions: each(nodeRequirement(isStrict)),
    matchFields: each(nodeFieldRequirement),
  });

/** Terms of which a node must satisfy one. */
export const nodeSelector = fields({
  nodeSelectorTerms: required(each(nodeTerm(true)), 'must have at least one node selector term'),
});

/** Older versions accept {@link nodeSelector} values that are not valid label values. */
export const uncheckedNodeValues: OlderCause = {
  before: 'NodeSelectorValueValidation',
  error: /^[^:]*\.nodeSelectorTerms\[\d+\]\.matchExpressions\[\d+\]\.values\[/,
  was: () => [],
};

const podAffinityTerm = object((term, at) => [
  ...labelSelectorErrors(term['labelSelector'], `${at}.labelSelector`),
  ...labelSelectorErrors(term['namespaceSelector'], `${at}.namespaceSelector`),
  ...listAt(term, 'namespaces').flatMap((name) => dnsLabel(name, `${at}.namespace`)),
  ...labelKeysErrors(term, 'matchLabelKeys', at),
  ...labelKeysErrors(term, 'mismatchLabelKeys', at),
  ...labelKeyConflicts(term, at),
  ...topologyKey(term['topologyKey'], `${at}.topologyKey`),
]);

const topologyKey = all(required(undefined, 'can not be empty'), labelKey);

/** Checks `matchLabelKeys`. A new pod's are merged into its selector, so each may be there once. */
function labelKeyConflicts(term: JsonObject, at: string): FieldErrors {
  const keys = textsAt(term, 'matchLabelKeys');
  if (keys.length === 0) return [];
  const selected = new Set(Object.keys(objectAt(term, 'labelSelector', 'matchLabels')));
  const repeated = new Set<string>();
  for (const expression of listAt(term, 'labelSelector', 'matchExpressions')) {
    const key = textAt(expression, 'key');
    (selected.has(key) ? repeated : selected).add(key);
  }
  const mismatched = new Set(textsAt(term, 'mismatchLabelKeys'));
  const detail = 'exists in both matchLabelKeys and';
  const lastIndexes = new Map(keys.map((key, i) => [key, i]));
  return [
    ...[...lastIndexes]
      .filter(([key]) => repeated.has(key))
      .map(([key, i]) => invalidField(`${at}[${i}]`, key, `${detail} labelSelector`)),
    ...each(textThat((key) => !mismatched.has(key), `${detail} mismatchLabelKeys`))(
      keys,
      `${at}.matchLabelKeys`,
    ),
  ];
}

function labelKeysErrors(term: JsonObject, name: FieldName, at: string): FieldErrors {
  const keys = listAt(term, name);
  if (keys.length > 0 && term['labelSelector'] === undefined) {
    const detail = 'must not be specified when labelSelector is not set';
    return [forbiddenField(`${at}.${name}`, detail)];
  }
  return each(labelKey)(keys, `${at}.${name}`);
}

const podAffinity = fields({
  requiredDuringSchedulingIgnoredDuringExecution: each(podAffinityTerm),
  preferredDuringSchedulingIgnoredDuringExecution: each(
    fields({ weight: orZero(weight), podAffinityTerm }),
  ),
});

/** `spec.affinity` */
export const affinity = fields({
  nodeAffinity: fields({
    requiredDuringSchedulingIgnoredDuringExecution: nodeSelector,
    preferredDuringSchedulingIgnoredDuringExecution: each(
      fields({ weight: orZero(weight), preference: nodeTerm(false) }),
    ),
  }),
  podAffinity,
  podAntiAffinity: podAffinity,
});

const effect = present(oneOf('NoSchedule', 'PreferNoSchedule', 'NoExecute'));

/** `spec.tolerations` */
export const tolerations = each(
  object((toleration, at) => {
    const key = textAt(toleration, 'key');
    const operator = textAt(toleration, 'operator');
    const value = textAt(toleration, 'value');
    const found = textAt(toleration, 'effect');
    const errors = key === '' ? [] : [...qualifiedName(key, `${at}.key`)];
    if (key === '' && operator !== 'Exists') {
      const detail =
        'operator must be Exists when `key` is empty, which means "match all values and all keys"';
      errors.push(invalidField(`${at}.operator`, operator, detail));
    }
    if (valueAt(toleration, 'tolerationSeconds') !== undefined && found !== 'NoExecute') {
      const detail = "effect must be 'NoExecute' when `tolerationSeconds` is set";
      errors.push(invalidField(`${at}.effect`, found, detail));
    }
    if (operator === 'Exists' && value !== '') {
      const detail = "value must be empty when `operator` is 'Exists'";
      errors.push(invalidField(`${at}.operator`, value, detail));
    } else if (operator === '' || operator === 'Equal') {
      const problems = labelValueProblems(value);
      if (problems.length > 0) {
        errors.push(invalidField(`${at}.operator`, value, problems.join(';')));
      }
    }
    errors.push(...tolerationOperator(operator, `${at}.operator`));
    return [...errors, ...effect(found, `${at}.effect`)];
  }),
);

const equalityOperator = present(oneOf('Equal', 'Exists'));

/** Lt and Gt need TaintTolerationComparisonOperators, which is off, yet the message has them. */
const tolerationOperator: Check = (value, at) =>
  value === 'Lt' || value === 'Gt'
    ? [unsupportedField(at, value, ['Equal', 'Exists', 'Lt', 'Gt'])]
    : equalityOperator(value, at);

/** `spec.taints` of a node: each key once with each effect. */
export const taints: Check = (value, at) => {
  const seen = new Set<string>();
  const taint = object((found, place) => {
    const errors = [...labelKey(found['key'], `${place}.key`)];
    const problems = labelValueProblems(textAt(found, 'value'));
    if (problems.length > 0) {
      errors.push(invalidField(`${place}.value`, found['value'], problems.join(';')));
    }
    errors.push(...required(effect)(found['effect'], `${place}.effect`));
    const pair = `${textAt(found, 'effect')}/${textAt(found, 'key')}`;
    if (seen.has(pair)) {
      const { message, ...error } = duplicateField(place, found);
      const detail = 'taints must be unique by key and effect pair';
      errors.push({ ...error, message: `${message}: ${detail}` });
    }
    seen.add(pair);
    return errors;
  });
  return each(taint)(value, at);
};

const nodePolicy = oneOf('Honor', 'Ignore');

/** `spec.topologySpreadConstraints` */
export const topologySpread = (gates: FeatureGates): Check =>
  all(
    each(
      fields({
        maxSkew: orZero(greaterThanZero),
        topologyKey: required(undefined, 'can not be empty'),
        whenUnsatisfiable: alwaysOneOf('DoNotSchedule', 'ScheduleAnyway'),
      }),
      object((constraint, at) => [
        ...minDomainsErrors(constraint, `${at}.minDomains`),
        ...nodePolicy(constraint['nodeAffinityPolicy'], `${at}.nodeAffinityPolicy`),
        ...nodePolicy(constraint['nodeTaintsPolicy'], `${at}.nodeTaintsPolicy`),
        ...labelKeysErrors(constraint, 'matchLabelKeys', at),
        ...(gates.isEnabled('MatchLabelKeysInPodTopologySpreadSelectorMerge')
          ? labelKeyConflicts(constraint, at)
          : selectedKeyErrors(constraint, at)),
        ...labelSelectorErrors(constraint['labelSelector'], `${at}.labelSelector`),
      ]),
    ),
    repeatedConstraints,
  );

/** Rejects `matchLabelKeys` that are in the selector, in versions that do not merge them in. */
function selectedKeyErrors({ labelSelector, matchLabelKeys }: JsonObject, at: string): FieldErrors {
  const selected = new Set([
    ...Object.keys(objectAt(labelSelector, 'matchLabels')),
    ...listAt(labelSelector, 'matchExpressions').map((expression) => textAt(expression, 'key')),
  ]);
  const detail = 'exists in both matchLabelKeys and labelSelector';
  return each(textThat((key) => !selected.has(key), detail))(
    matchLabelKeys,
    `${at}.matchLabelKeys`,
  );
}

function minDomainsErrors(constraint: JsonObject, at: string): FieldErrors {
  const found = numberAt(constraint, 'minDomains');
  if (found === undefined) return [];
  const action = textAt(constraint, 'whenUnsatisfiable');
  const detail = `can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${action}`;
  return [
    ...greaterThanZero(found, at),
    ...(action === 'DoNotSchedule' ? [] : [invalidField(at, found, detail)]),
  ];
}

function repeatedConstraints(value: Parameters<Check>[0], at: string): FieldErrors {
  const pairs = listAt(value).map(
    (each) => `{${textAt(each, 'topologyKey')}, ${textAt(each, 'whenUnsatisfiable')}}`,
  );
  const last = new Map(pairs.map((pair, i) => [pair, i]));
  return pairs.flatMap((pair, i) =>
    last.get(pair) === i
      ? []
      : [duplicateField(`${at}[${String(i)}].{topologyKey, whenUnsatisfiable}`, pair)],
  );
}

/** `spec.nodeSelector` */
export const nodeLabels: Check = labelErrors;

/** A pod's deadline in seconds: a positive 32-bit integer. */
export const deadlineSeconds = between(1, 2_147_483_647);
