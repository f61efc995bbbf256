/** HorizontalPodAutoscalers. */
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import type { Json } from '../../../../machinery/object';
import { numberAt, textAt } from '../../fields';
import {
  all,
  alwaysOneOf,
  each,
  fields,
  number,
  object,
  oneOf,
  required,
  type Check,
  type FieldErrors,
} from '../../validation/check';
import { dnsLabel, pathSegment } from '../../validation/formats';
import { amountOf } from '../../validation/quantities';

const metricSources: Readonly<Record<string, string>> = {
  Object: 'object',
  Pods: 'pods',
  Resource: 'resource',
  External: 'external',
  ContainerResource: 'containerResource',
};
const metricTypes = Object.keys(metricSources).sort();

const positive = (value: Json | undefined, at: string): FieldErrors =>
  value === undefined || amountOf(value) > 0n ? [] : [invalidField(at, value, 'must be positive')];

const metricTarget = all(
  object((target, at) => {
    const type = textAt(target, 'type');
    if (['Utilization', 'Value', 'AverageValue'].includes(type)) return [];
    const detail = 'must be either Utilization, Value, or AverageValue';
    return [invalidField(`${at}.type`, type, detail)];
  }),
  fields({
    value: positive,
    averageValue: positive,
    averageUtilization: number((found) => found > 0, 'must be greater than 0'),
  }),
);

const metric: Check = all(
  fields({ type: required(oneOf(...metricTypes), 'must specify a metric source type') }),
  object((found, at) => {
    const field = metricSources[textAt(found, 'type')];
    if (field === undefined) return [];
    const detail = 'must populate information for the given metric source';
    return [
      ...required(fields({ target: metricTarget }), detail)(found[field], `${at}.${field}`),
      ...Object.values(metricSources)
        .filter((name) => name !== field && found[name] !== undefined)
        .map((name) =>
          forbiddenField(`${at}.${name}`, 'must populate the given metric source only'),
        ),
    ];
  }),
  fields({
    resource: fields({ name: required(undefined, 'must specify a resource name') }),
    containerResource: fields({ container: required(dnsLabel, 'must specify a container') }),
  }),
);

const greaterThanZero = number((found) => found > 0, 'must be greater than zero');

const scalingRules = fields({
  stabilizationWindowSeconds: all(
    number((found) => found >= 0, 'must be greater than or equal to zero'),
    number((found) => found <= 3600, 'must be less than or equal to 3600'),
  ),
  selectPolicy: oneOf('Disabled', 'Max', 'Min'),
  policies: required(
    each(
      fields({
        type: alwaysOneOf('Percent', 'Pods'),
        value: greaterThanZero,
        periodSeconds: all(
          greaterThanZero,
          number((found) => found <= 1800, 'must be less than or equal to 1800'),
        ),
      }),
    ),
    'must specify at least one Policy',
  ),
});

/** Validates an autoscaler. */
export const autoscaler = fields({
  spec: all(
    fields({
      minReplicas: number((found) => found >= 1, 'must be greater than or equal to 1'),
      maxReplicas: required(
        number((found) => found >= 1, 'must be greater than or equal to 1'),
        'must be set and greater than 0',
      ),
    }),
    object((spec, at) => {
      const [least, most] = [
        numberAt(spec, 'minReplicas') ?? 0,
        numberAt(spec, 'maxReplicas') ?? 0,
      ];
      const detail = 'must be greater than or equal to `minReplicas`';
      return most < least ? [invalidField(`${at}.maxReplicas`, most, detail)] : [];
    }),
    object((spec, at) => {
      const reference = fields({ kind: required(pathSegment), name: required(pathSegment) });
      return reference(spec['scaleTargetRef'] ?? {}, `${at}.scaleTargetRef`);
    }),
    fields({
      metrics: each(metric),
      behavior: fields({ scaleUp: scalingRules, scaleDown: scalingRules }),
    }),
  ),
});
