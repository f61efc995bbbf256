/** The metrics of a HorizontalPodAutoscaler (k8s: autoscaling/validation). */
import { forbiddenField, invalidField, requiredField } from '../../../../machinery/field-error';
import { textAt } from '../../../../machinery/fields';
import {
  all,
  alwaysOneOf,
  fields,
  number,
  object,
  optional,
  required,
  requiredPointer,
  text,
  textThat,
  when,
  type Check,
} from '../../validation/check';
import { dnsLabel, pathSegment } from '../../validation/formats';
import { amountOf, containerResourceName } from '../../validation/quantities';

/** The kind and name of a CrossVersionObjectReference. */
export const kindAndName = fields({ kind: required(pathSegment), name: required(pathSegment) });

export const groupVersion = text((found) =>
  found.split('/').length > 2 ? [`unexpected GroupVersion string: ${found}`] : [],
);

const identifier = fields({ name: required(pathSegment, 'must specify a metric name') });

const positive = optional((value, at) =>
  amountOf(value) > 0n ? [] : [invalidField(at, value, 'must be positive')],
);

const target = fields({
  type: all(
    required(undefined, 'must specify a metric target type'),
    textThat(
      (type) => ['Utilization', 'Value', 'AverageValue'].includes(type),
      'must be either Utilization, Value, or AverageValue',
    ),
  ),
  value: positive,
  averageValue: positive,
  averageUtilization: number((found) => found > 0, 'must be greater than 0'),
});

/** A target with exactly one of two fields; `phrases` are what the messages call them. */
function targetWithOneOf(
  [first, second]: readonly [string, string],
  phrases: readonly [string, string],
): Check {
  return all(
    target,
    object((found, at) => {
      if ((found[first] === undefined) !== (found[second] === undefined)) return [];
      return found[first] === undefined
        ? [requiredField(`${at}.${first}`, `must set either ${phrases.join(' or ')}`)]
        : [forbiddenField(`${at}.${second}`, `may not set both ${phrases.join(' and ')}`)];
    }),
  );
}

const resourceTarget = targetWithOneOf(
  ['averageUtilization', 'averageValue'],
  ['a target raw value', 'a target utilization'],
);

const someValue = when(
  ({ value }) => value === undefined,
  fields({ averageValue: requiredPointer('must set either a target value or averageValue') }),
);

/** In the order in which Kubernetes looks for the source to validate. */
const sources = [
  {
    type: 'Object',
    field: 'object',
    check: fields({
      describedObject: all(kindAndName, fields({ apiVersion: groupVersion })),
      metric: identifier,
      target: all(target, someValue),
    }),
  },
  {
    type: 'External',
    field: 'external',
    check: fields({
      metric: identifier,
      target: targetWithOneOf(
        ['averageValue', 'value'],
        ['a target value for metric', 'a per-pod target'],
      ),
    }),
  },
  {
    type: 'Pods',
    field: 'pods',
    check: fields({
      metric: identifier,
      target: all(
        target,
        fields({ averageValue: requiredPointer('must specify a positive target averageValue') }),
      ),
    }),
  },
  {
    type: 'Resource',
    field: 'resource',
    check: fields({
      name: required(undefined, 'must specify a resource name'),
      target: resourceTarget,
    }),
  },
  {
    type: 'ContainerResource',
    field: 'containerResource',
    check: fields({
      name: required(
        (name, at) => containerResourceName(textAt(name), at),
        'must specify a resource name',
      ),
      container: required(dnsLabel, 'must specify a container'),
      target: resourceTarget,
    }),
  },
];

const sourceOfType = object((found, at) => {
  const given = sources.filter(({ field }) => found[field] !== undefined);
  const expected = sources.find(({ type }) => type === found['type']);
  const errors = given
    .slice(0, 1)
    .flatMap(({ field, check }) => check(found[field], `${at}.${field}`));
  if (expected !== undefined && !given.includes(expected)) {
    const detail = 'must populate information for the given metric source';
    errors.push(requiredField(`${at}.${expected.field}`, detail));
  }
  if (given.length < 2) return errors;
  for (const { field } of given.filter((source) => source !== expected)) {
    errors.push(forbiddenField(`${at}.${field}`, 'must populate the given metric source only'));
  }
  return errors;
});

/** An item of `spec.metrics`. */
export const metricSpec = all(
  fields({
    type: all(
      required(undefined, 'must specify a metric source type'),
      alwaysOneOf(...sources.map(({ type }) => type).sort()),
    ),
  }),
  sourceOfType,
);
