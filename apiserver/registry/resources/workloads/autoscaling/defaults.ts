/** Defaults of HorizontalPodAutoscalers, in their stored form (k8s: autoscaling/v2/defaults.go). */
import type { JsonObject } from '../../../../machinery/object';
import { absent, all, ensured, inside } from '../../defaults/fill';
import { cpuMetric, withoutV1Annotations } from './conversion';

const policy = (type: string, value: number): JsonObject => ({ periodSeconds: 15, type, value });

const scaleUp = absent({
  policies: [policy('Pods', 4), policy('Percent', 100)],
  selectPolicy: 'Max',
  stabilizationWindowSeconds: 0,
});
const scaleDown = absent({ policies: [policy('Percent', 100)], selectPolicy: 'Max' });

/** A behavior that is given at all is completed. The annotations of v1 have no place in v2. */
export const autoscalerDefaults = all(
  inside('metadata', withoutV1Annotations),
  ensured(
    'spec',
    absent({ minReplicas: 1, metrics: [cpuMetric(80)] }),
    inside('behavior', ensured('scaleUp', scaleUp), ensured('scaleDown', scaleDown)),
  ),
);
