/**
 * autoscaling/v1 has one metric, CPU utilisation; autoscaling/v2 is stored (K78). Fields that v1
 * lacks are carried in its annotations (k8s: pkg/apis/autoscaling/v1/conversion.go).
 */
import { listAt, numberAt, objectAt, textAt } from '../../../../machinery/fields';
import { parseJsonText, sameJson } from '../../../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { withMetadata } from '../../../object-meta';
import { all, inside, when, without } from '../../defaults/fill';
import { behaviorCodec, conditionsCodec, currentMetricsCodec, metricsCodec } from './v1-forms';

const PREFIX = 'autoscaling.alpha.kubernetes.io/';

const codecs = {
  behavior: behaviorCodec,
  conditions: conditionsCodec,
  'current-metrics': currentMetricsCodec,
  metrics: metricsCodec,
};
type Annotation = keyof typeof codecs;

const reserved = [...Object.keys(codecs), 'scale-down-tolerance', 'scale-up-tolerance'];

/** Removes the annotations that carry v2 fields. */
export const withoutV1Annotations = all(
  inside('annotations', without(...reserved.map((name) => `${PREFIX}${name}` as const))),
  when(({ annotations }) => isEmpty(annotations), without('annotations')),
);

/** The autoscaling/v2 form of an autoscaling/v1 object. */
export function autoscalerToV2(object: KubernetesObject): KubernetesObject {
  const { targetCPUUtilizationPercentage: target, ...spec } = objectAt(object, 'spec');
  const { currentCPUUtilizationPercentage: usage, ...status } = objectAt(object, 'status');
  const metrics = [
    ...listAt(readAnnotation(object, 'metrics')),
    ...(typeof target === 'number' ? [cpuMetric(target)] : []),
  ];
  const currentMetrics =
    readAnnotation(object, 'current-metrics') ??
    (typeof usage === 'number' ? [cpuStatus(usage)] : []);
  return {
    ...object,
    apiVersion: 'autoscaling/v2',
    metadata: withoutV1Annotations(object.metadata),
    spec: { ...spec, ...nonEmpty({ metrics, behavior: readAnnotation(object, 'behavior') }) },
    status: {
      ...status,
      ...nonEmpty({ currentMetrics, conditions: readAnnotation(object, 'conditions') }),
    },
  };
}

/** The autoscaling/v1 form of an autoscaling/v2 object. */
export function autoscalerFromV2(object: KubernetesObject): KubernetesObject {
  const { behavior, metrics, ...spec } = objectAt(object, 'spec');
  const { conditions, currentMetrics, ...status } = objectAt(object, 'status');
  const targets = listAt(metrics).map((metric) => cpuUtilization(metric, 'target'));
  const usages = listAt(currentMetrics).map((metric) => cpuUtilization(metric, 'current'));
  const otherMetrics = listAt(metrics).filter((_, i) => targets[i] === undefined);
  const annotations = {
    ...object.metadata.annotations,
    ...annotation('behavior', behavior),
    ...annotation('conditions', conditions),
    ...annotation('current-metrics', currentMetrics),
    ...annotation('metrics', otherMetrics),
  };
  const targetCPUUtilizationPercentage = targets.find((found) => found !== undefined);
  const currentCPUUtilizationPercentage = usages.findLast((found) => found !== undefined);
  return {
    ...withMetadata(object, { annotations }),
    apiVersion: 'autoscaling/v1',
    spec: { ...spec, ...nonEmpty({ targetCPUUtilizationPercentage }) },
    status: { ...status, ...nonEmpty({ currentCPUUtilizationPercentage }) },
  };
}

/** The autoscaling/v1 form as a version without tolerances writes it. */
export function withoutNullTolerance(object: KubernetesObject): KubernetesObject {
  const { annotations = {} } = object.metadata;
  const behavior = annotations[`${PREFIX}behavior`]?.replaceAll(',"Tolerance":null', '');
  if (behavior === undefined) return object;
  return withMetadata(object, { annotations: { ...annotations, [`${PREFIX}behavior`]: behavior } });
}

/** The metric for a target CPU utilisation, in percent. */
export function cpuMetric(averageUtilization: number): JsonObject {
  const target = { averageUtilization, type: 'Utilization' };
  return { resource: { name: 'cpu', target }, type: 'Resource' };
}

function cpuStatus(averageUtilization: number): JsonObject {
  return { resource: { current: { averageUtilization }, name: 'cpu' }, type: 'Resource' };
}

function cpuUtilization(metric: Json, field: 'target' | 'current'): number | undefined {
  const isCpu =
    textAt(metric, 'type') === 'Resource' && textAt(metric, 'resource', 'name') === 'cpu';
  return isCpu ? numberAt(metric, 'resource', field, 'averageUtilization') : undefined;
}

function isEmpty(value: Json | undefined): boolean {
  return value === undefined || value === null || sameJson(value, []) || sameJson(value, {});
}

function nonEmpty(values: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => !isEmpty(value)));
}

function annotation(name: Annotation, value: Json = null): Readonly<Record<string, string>> {
  return isEmpty(value) ? {} : { [PREFIX + name]: JSON.stringify(codecs[name].write(value)) };
}

/** An annotation that cannot be read is ignored, as in Kubernetes. */
function readAnnotation(object: KubernetesObject, name: Annotation): Json | undefined {
  const json = object.metadata.annotations?.[PREFIX + name];
  // An apply converts its result before decoding it, so an annotation may still be null.
  const parsed = typeof json === 'string' ? parseJsonText(json) : undefined;
  return parsed?.kind === 'parsed' ? codecs[name].read(parsed.value) : undefined;
}
