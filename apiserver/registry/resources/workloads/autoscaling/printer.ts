/** The columns of HorizontalPodAutoscalers. k8s: pkg/printers/internalversion. */
import { listAt, numberAt, objectAt, textAt } from '../../../../machinery/fields';
import type { Json, KubernetesObject } from '../../../../machinery/object';
import { column, countAt, joined, printer, scalarText, unknown } from '../../printers/columns';
import { autoscalerToV2 } from './conversion';

/** Prints either version. */
export const autoscalerPrinter = printer(
  [
    column('Reference'),
    column('Targets'),
    column('MinPods'),
    column('MaxPods'),
    column('Replicas'),
  ],
  (object) => {
    const target = objectAt(object, 'spec', 'scaleTargetRef');
    const least = numberAt(object, 'spec', 'minReplicas');
    return [
      `${textAt(target, 'kind')}/${textAt(target, 'name')}`,
      metricsText(object.apiVersion === 'autoscaling/v1' ? autoscalerToV2(object) : object),
      least === undefined ? '<unset>' : String(least),
      countAt(object, 'spec', 'maxReplicas'),
      countAt(object, 'status', 'currentReplicas'),
    ];
  },
);

/** Lists the first two metrics and counts the rest. k8s: formatHPAMetrics. */
function metricsText(object: KubernetesObject): string {
  const metrics = listAt(object, 'spec', 'metrics');
  const current = listAt(object, 'status', 'currentMetrics');
  const texts = metrics.map((metric, index) => metricText(metric, current[index]));
  if (texts.length <= 2) return joined(texts).replaceAll(',', ', ');
  return `${texts.slice(0, 2).join(', ')} + ${String(texts.length - 2)} more...`;
}

const metricSources: Readonly<Record<string, string>> = {
  ContainerResource: 'containerResource',
  External: 'external',
  Object: 'object',
  Pods: 'pods',
  Resource: 'resource',
};

function metricText(metric: Json, status: Json | undefined): string {
  const source = metricSources[textAt(metric, 'type')] ?? '';
  const target = objectAt(metric, source, 'target');
  const current = objectAt(status, source, 'current');
  const name = textAt(metric, source, 'name');
  const prefix = name === '' ? '' : `${name}: `;
  const utilization = numberAt(target, 'averageUtilization');
  if (utilization !== undefined) {
    const used = numberAt(current, 'averageUtilization');
    const shown = used === undefined ? unknown : `${String(used)}%`;
    return `${prefix}${shown}/${String(utilization)}%`;
  }
  const field = target['averageValue'] === undefined ? 'value' : 'averageValue';
  const average = field === 'averageValue' && (source === 'external' || source === 'object');
  const suffix = average ? ' (avg)' : '';
  return `${prefix}${scalarText(current[field]) || unknown}/${scalarText(target[field])}${suffix}`;
}
