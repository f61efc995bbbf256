/** What an autoscaler decides and reports without metrics (k8s: podautoscaler). Pure. */
import {
  conditionOf,
  type HorizontalPodAutoscaler as Autoscaler,
  type HorizontalPodAutoscalerCondition as Condition,
  type MetricSpec,
} from '../../apiserver/controllers';
import { warning, type Notice } from '../notices';

/** The next status of an autoscaler, and the Events that go with a change of it. */
export interface Report {
  readonly fields?: Partial<Autoscaler['status']>;
  readonly conditions: readonly Omit<Condition, 'lastTransitionTime'>[];
  readonly notices: readonly Notice[];
}

/** A change of the target's replicas. */
export interface Rescale {
  readonly from: number;
  readonly to: number;
  readonly cause: string;
}

/** What is known of the target. */
export interface Target {
  readonly replicas: number;
  readonly selector: string;
  /** All autoscalers that name it. */
  readonly autoscalers: readonly string[];
}

const ABLE = {
  type: 'AbleToScale',
  status: 'True',
  reason: 'SucceededGetScale',
  message: "the HPA controller was able to get the target's current scale",
} as const;

/** Undefined if the replicas are within the bounds, or zero, which turns autoscaling off. */
export function rescaleOf({ spec }: Autoscaler, from: number): Rescale | undefined {
  const { minReplicas = 1, maxReplicas } = spec;
  if (from > maxReplicas) {
    return { from, to: maxReplicas, cause: 'Current number of replicas above Spec.MaxReplicas' };
  }
  if (from === 0 || from >= minReplicas) return undefined;
  return { from, to: minReplicas, cause: 'Current number of replicas below Spec.MinReplicas' };
}

/** The report after a rescale, which failed if there is an `error`. */
export function rescaled({ from, to, cause }: Rescale, now: string, error?: string): Report {
  const summary = `New size: ${to}; reason: ${cause}`;
  if (error !== undefined) {
    const message = `the HPA controller was unable to update the target scale: ${error}`;
    return {
      fields: { currentReplicas: from },
      conditions: [{ ...ABLE, status: 'False', reason: 'FailedUpdateScale', message }],
      notices: [warning('FailedRescale', `${summary}; error: ${error}`)],
    };
  }
  const message = `the HPA controller was able to update the target scale to ${to}`;
  return {
    fields: { currentReplicas: from, desiredReplicas: to, lastScaleTime: now },
    conditions: [{ ...ABLE, reason: 'SucceededRescale', message }],
    notices: [{ type: 'normal', reason: 'SuccessfulRescale', message: summary }],
  };
}

/** The report on a target whose scale cannot be read. */
export function unreadable(error: string): Report {
  const message = `the HPA controller was unable to get the target's current scale: ${error}`;
  return {
    conditions: [{ ...ABLE, status: 'False', reason: 'FailedGetScale', message }],
    notices: [warning('FailedGetScale', error)],
  };
}

/** The report on a target that needs no rescale: why metrics do not move it. */
export function inactive({ spec }: Autoscaler, target: Target): Report {
  const { replicas, selector, autoscalers } = target;
  const report = (reason: string, message: string, ...notices: Notice[]): Report => ({
    fields: { currentReplicas: replicas, ...(replicas === 0 && { desiredReplicas: 0 }) },
    conditions: [ABLE, { type: 'ScalingActive', status: 'False', reason, message }],
    notices,
  });
  if (replicas === 0 && spec.minReplicas !== 0) {
    const message = 'scaling is disabled since the replica count of the target is zero';
    return report('ScalingDisabled', message);
  }
  if (selector === '') {
    const notice = warning('SelectorRequired', 'selector is required');
    return report('InvalidSelector', "the HPA target's scale is missing a selector", notice);
  }
  if (autoscalers.length > 1) {
    const message = `pods by selector ${selector} are controlled by multiple HPAs: [${autoscalers.join(' ')}]`;
    return report('AmbiguousSelector', message, warning('AmbiguousSelector', message));
  }
  const [metric] = spec.metrics ?? [];
  const reason = `FailedGet${metric?.type ?? 'Resource'}Metric`;
  const cause = `unable to get metric ${nameOf(metric)}: keelson has no metrics, and applies only minReplicas and maxReplicas`;
  const message = `the HPA was unable to compute the replica count: ${cause}`;
  return report(reason, message, warning(reason, cause));
}

/** The autoscaler's status after a report. */
export function statusAfter(
  autoscaler: Autoscaler,
  report: Report,
  now: string,
): Autoscaler['status'] {
  const byType = new Map(autoscaler.status.conditions?.map((each) => [each.type, each]));
  for (const update of report.conditions) {
    const old = conditionOf(autoscaler, update.type);
    const lastTransitionTime = old?.status === update.status ? old.lastTransitionTime : now;
    byType.set(update.type, { ...update, lastTransitionTime });
  }
  return { ...autoscaler.status, ...report.fields, conditions: [...byType.values()] };
}

function nameOf(metric: MetricSpec | undefined): string {
  const { resource, containerResource, pods, object, external } = metric ?? {};
  return (resource ?? containerResource ?? (pods ?? object ?? external)?.metric)?.name ?? 'cpu';
}
