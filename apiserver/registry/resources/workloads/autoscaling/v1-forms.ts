/** The v1 forms of metrics, behavior and conditions (k8s: api/autoscaling/v1/types.go). */
import { selectableText, textAt } from '../../../../machinery/fields';
import { isJsonObject } from '../../../../machinery/json';
import { canonicalQuantity } from '../../../../machinery/quantity';
import { canonicalTime } from '../../../../machinery/time';
import { absent, all, ensured, inside, when, without } from '../../defaults/fill';
import { listOf, plain, struct, type Member } from './annotation-codec';

const string = plain((value) => (typeof value === 'string' ? value : undefined));
const int32 = plain((value) =>
  typeof value === 'number' && value === (value | 0) ? value : undefined,
);
const quantity = plain((value) => canonicalQuantity(selectableText(value)));
const time = plain((value) => canonicalTime(textAt(value)));
const labels = plain((value) =>
  isJsonObject(value) && Object.values(value).every((label) => typeof label === 'string')
    ? value
    : undefined,
);

const alwaysString: Member = { codec: string, zero: '' };
const optionalString: Member = { codec: string };

const expression = struct({
  key: alwaysString,
  operator: alwaysString,
  values: { codec: listOf(string) },
});
const selector: Member = {
  codec: struct({
    matchLabels: { codec: labels },
    matchExpressions: { codec: listOf(expression) },
  }),
  path: ['metric', 'selector'],
};
const metricName: Member = { ...alwaysString, path: ['metric', 'name'] };
const target: Member = {
  codec: struct({ kind: alwaysString, name: alwaysString, apiVersion: optionalString }),
  path: ['describedObject'],
  zero: {},
};

const orZero = (member: Member): Member => ({ ...member, zero: '0' });

const targetValue: Member = { codec: quantity, path: ['target', 'value'] };
const targetAverageValue: Member = { codec: quantity, path: ['target', 'averageValue'] };
const targetAverageUtilization: Member = { codec: int32, path: ['target', 'averageUtilization'] };

/** v1 has no target type; it follows from the fields that are set. */
const typed = ensured(
  'target',
  when((found) => 'averageUtilization' in found, absent({ type: 'Utilization' })),
  when((found) => 'value' in found, absent({ type: 'Value' })),
  absent({ type: 'AverageValue' }),
);

/** Types an Object metric by its `averageValue`, because in v1 it always has a `targetValue`. */
const averageFirst = inside(
  'target',
  when(
    (found) => 'averageValue' in found,
    absent({ type: 'AverageValue' }),
    when(({ value }) => value === '0', without('value')),
  ),
);

const resourceSource = { name: alwaysString, targetAverageUtilization, targetAverageValue };

/** `spec.metrics` */
export const metricsCodec = listOf(
  struct({
    type: alwaysString,
    object: {
      codec: struct(
        {
          target,
          metricName,
          targetValue: orZero(targetValue),
          selector,
          averageValue: targetAverageValue,
        },
        all(averageFirst, typed),
      ),
    },
    pods: {
      codec: struct(
        { metricName, targetAverageValue: orZero(targetAverageValue), selector },
        typed,
      ),
    },
    resource: { codec: struct(resourceSource, typed) },
    containerResource: { codec: struct({ ...resourceSource, container: alwaysString }, typed) },
    external: {
      codec: struct(
        { metricName, metricSelector: selector, targetValue, targetAverageValue },
        typed,
      ),
    },
  }),
);

const currentValue = orZero({ codec: quantity, path: ['current', 'value'] });
const averageValue: Member = { codec: quantity, path: ['current', 'averageValue'] };
const currentAverageValue = orZero(averageValue);
const currentAverageUtilization: Member = { codec: int32, path: ['current', 'averageUtilization'] };
const resourceStatus = { name: alwaysString, currentAverageUtilization, currentAverageValue };

/** `status.currentMetrics` */
export const currentMetricsCodec = listOf(
  struct({
    type: alwaysString,
    object: { codec: struct({ target, metricName, currentValue, selector, averageValue }) },
    pods: { codec: struct({ metricName, currentAverageValue, selector }) },
    resource: { codec: struct(resourceStatus) },
    containerResource: { codec: struct({ ...resourceStatus, container: alwaysString }) },
    external: {
      codec: struct({
        metricName,
        metricSelector: selector,
        currentValue,
        currentAverageValue: averageValue,
      }),
    },
  }),
);

/** `status.conditions` */
export const conditionsCodec = listOf(
  struct({
    type: alwaysString,
    status: alwaysString,
    lastTransitionTime: { codec: time, zero: null },
    reason: optionalString,
    message: optionalString,
    observedGeneration: { codec: int32 },
  }),
);

const scalingPolicy = struct({
  Type: { codec: string, path: ['type'], zero: '' },
  Value: { codec: int32, path: ['value'], zero: 0 },
  PeriodSeconds: { codec: int32, path: ['periodSeconds'], zero: 0 },
});

const scalingRules = struct({
  StabilizationWindowSeconds: { codec: int32, path: ['stabilizationWindowSeconds'], zero: null },
  SelectPolicy: { codec: string, path: ['selectPolicy'], zero: null },
  Policies: { codec: listOf(scalingPolicy), path: ['policies'], zero: null },
  Tolerance: { codec: quantity, path: ['tolerance'], zero: null },
});

/** `spec.behavior`, which has no v1 type: Kubernetes writes the names of its Go fields. */
export const behaviorCodec = struct({
  ScaleUp: { codec: scalingRules, path: ['scaleUp'], zero: null },
  ScaleDown: { codec: scalingRules, path: ['scaleDown'], zero: null },
});
