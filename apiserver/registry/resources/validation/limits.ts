/** ResourceQuotas and LimitRanges (k8s: core/validation). */
import { duplicateField, forbiddenField, invalidField } from '../../../machinery/field-error';
import { labelKeyProblems } from '../../../machinery/name-validation';
import type { JsonObject, KubernetesObject } from '../../../machinery/object';
import { listAt, objectAt, textAt } from '../fields';
import type { Validation } from './change';
import { all, each, fields, object, type FieldErrors } from './check';
import {
  amountOf,
  containerResourceName,
  quotaResourceName,
  resourceList,
  resourceName,
} from './quantities';

const quotaScopes: readonly string[] = [
  ...['Terminating', 'NotTerminating', 'BestEffort', 'NotBestEffort', 'PriorityClass'],
  ...['CrossNamespacePodAffinity', 'VolumeAttributesClass'],
];

const quota = fields({
  spec: all(
    fields({ hard: resourceList(quotaResourceName) }),
    object((spec, at) => {
      const scopes = listAt(spec, 'scopes').map((scope) => textAt(scope));
      const refuse = (detail: string): FieldErrors => [
        invalidField(`${at}.scopes`, spec['scopes'], detail),
      ];
      if (scopes.some((scope) => !quotaScopes.includes(scope))) return refuse('unsupported scope');
      const isBoth = ['Terminating', 'BestEffort'].some(
        (scope) => scopes.includes(scope) && scopes.includes(`Not${scope}`),
      );
      return isBoth ? refuse('conflicting scopes') : [];
    }),
  ),
});

function quotaChange(now: KubernetesObject, old: KubernetesObject): FieldErrors {
  const [scopes, was] = [now, old].map((each) =>
    listAt(each, 'spec', 'scopes')
      .map((scope) => textAt(scope))
      .sort()
      .join(),
  );
  if (scopes === was) return [];
  return [invalidField('spec.scopes', listAt(now, 'spec', 'scopes'), 'field is immutable')];
}

const limitTypes = ['Container', 'PersistentVolumeClaim', 'Pod'];

function limitTypeErrors(type: string, at: string): FieldErrors {
  const problems = labelKeyProblems(type);
  if (problems.length > 0) return problems.map((problem) => invalidField(at, type, problem));
  if (type.includes('/') || limitTypes.includes(type)) return [];
  return [invalidField(at, type, 'must be a standard limit type or fully qualified')];
}

/** Pairs of lists in which no amount of the first may exceed the second's, with k8s' texts. */
const limitOrder: readonly (readonly [low: string, high: string, text: string])[] = [
  ['min', 'max', 'min value % is greater than max value %'],
  ['min', 'defaultRequest', 'min value % is greater than default request value %'],
  ['defaultRequest', 'max', 'default request value % is greater than max value %'],
  ['defaultRequest', 'default', 'default request value % is greater than default limit value %'],
  ['min', 'default', 'min value % is greater than default value %'],
  ['default', 'max', 'default value % is greater than max value %'],
];

const limitItem = object((limit, at) => {
  const type = textAt(limit, 'type');
  const isOfPods = type === 'Pod' || type === 'Container';
  const list = resourceList(isOfPods ? containerResourceName : resourceName);
  const errors = [
    ...limitTypeErrors(type, `${at}.type`),
    ...fields({ max: list, min: list })(limit, at),
  ];
  const ofPod = ['default', 'defaultRequest'].filter((name) => limit[name] !== undefined);
  if (type === 'Pod' && ofPod.length > 0) {
    const detail = "may not be specified when `type` is 'Pod'";
    return [...errors, ...ofPod.map((name) => forbiddenField(`${at}.${name}`, detail))];
  }
  errors.push(...fields({ default: list, defaultRequest: list })(limit, at));
  for (const [low, high, words] of limitOrder) {
    errors.push(...orderErrors([limit, at], [low, high], words));
  }
  return errors;
});

function orderErrors(
  [limit, at]: readonly [JsonObject, string],
  [low, high]: readonly [string, string],
  words: string,
): FieldErrors {
  const most = objectAt(limit, high);
  return Object.entries(objectAt(limit, low)).flatMap(([name, amount]) => {
    const bound = most[name];
    if (bound === undefined || amountOf(amount) <= amountOf(bound)) return [];
    const detail = words.replace('%', textAt(amount)).replace('%', textAt(bound));
    // The lower list is to blame, unless it is the minimum of a default.
    const [place, value] = low === 'min' && high !== 'max' ? [high, bound] : [low, amount];
    return [invalidField(`${at}.${place}[${name}]`, value, detail)];
  });
}

const limitRange = fields({
  spec: fields({
    limits: all(each(limitItem), (value, at) => {
      const types = listAt(value).map((limit) => textAt(limit, 'type'));
      return types.flatMap((type, i) =>
        types.indexOf(type) < i ? [duplicateField(`${at}[${String(i)}].type`, type)] : [],
      );
    }),
  }),
});

/** By resource. */
export const limitValidations: Readonly<Record<string, Validation>> = {
  limitranges: { check: limitRange },
  resourcequotas: { check: quota, change: quotaChange },
};
