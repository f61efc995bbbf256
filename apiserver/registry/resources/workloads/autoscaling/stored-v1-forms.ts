/**
 * keelson 0.1.0 copied the annotations of an autoscaling/v1 object into the stored v2 object
 * without converting them. They are recognised by field names that v2 does not have.
 */
import { listAt, objectAt } from '../../../../machinery/fields';
import type { Json, KubernetesObject } from '../../../../machinery/object';
import { behaviorCodec, currentMetricsCodec, metricsCodec } from './v1-forms';

const V1_FIELD = /^(?:metricName|targetAverage|currentAverage|ScaleUp|ScaleDown)/;

/** Converts those parts of a stored autoscaler. Returns its argument if there are none. */
export function upgradeAutoscaler(object: KubernetesObject): KubernetesObject {
  const spec = objectAt(object, 'spec');
  const status = objectAt(object, 'status');
  const metrics = listAt(spec, 'metrics');
  const currentMetrics = listAt(status, 'currentMetrics');
  const { behavior = null } = spec;
  if (!hasV1Field(behavior) && ![...metrics, ...currentMetrics].some(isV1Metric)) return object;
  return {
    ...object,
    spec: {
      ...spec,
      metrics: upgradeMetrics(metrics, metricsCodec),
      behavior: hasV1Field(behavior) ? behaviorCodec.read(behavior) : behavior,
    },
    status: { ...status, currentMetrics: upgradeMetrics(currentMetrics, currentMetricsCodec) },
  };
}

function upgradeMetrics(metrics: readonly Json[], codec: typeof metricsCodec): Json {
  return metrics.flatMap((each) => (isV1Metric(each) ? listAt(codec.read([each])) : [each]));
}

function isV1Metric(metric: Json): boolean {
  return Object.values(objectAt(metric)).some(hasV1Field);
}

function hasV1Field(value: Json | undefined): boolean {
  return Object.keys(objectAt(value)).some((name) => V1_FIELD.test(name));
}
