/** The kinds that run pods, scale or protect them, or give them devices. */
import type { KubernetesObject } from '../../../machinery/object';
import type { Strategy } from '../../strategy';
import { all } from '../defaults/fill';
import { controllerRevisions } from './apps/controller-revision';
import { daemonSets } from './apps/daemon-set';
import { deployments } from './apps/deployment';
import { replicaSets, replicationControllers } from './apps/replica-set';
import { statefulSets } from './apps/stateful-set';
import { autoscalers } from './autoscaling/autoscaler';
import { cronJobs } from './batch/cron-job';
import { jobs } from './batch/job';
import { deviceClasses } from './devices/device-class';
import { resourceClaims, resourceClaimTemplates } from './devices/resource-claim';
import { resourceSlices } from './devices/resource-slice';
import { withoutGateErrors } from './gated-fields';
import { pods, podTemplates } from './pod/strategy';
import { disruptionBudgets } from './policy/disruption-budget';
import type { WorkloadRules } from './rules';

const rulesByResource: Readonly<Record<string, WorkloadRules>> = {
  controllerrevisions: controllerRevisions,
  cronjobs: cronJobs,
  daemonsets: daemonSets,
  deployments,
  deviceclasses: deviceClasses,
  horizontalpodautoscalers: autoscalers,
  jobs,
  poddisruptionbudgets: disruptionBudgets,
  pods,
  podtemplates: podTemplates,
  replicasets: replicaSets,
  replicationcontrollers: replicationControllers,
  resourceclaims: resourceClaims,
  resourceclaimtemplates: resourceClaimTemplates,
  resourceslices: resourceSlices,
  statefulsets: statefulSets,
};

/** Adds the rules of a workload kind to its generic strategy; other kinds keep theirs. */
export function withWorkloadRules(resource: string, generic: Strategy): Strategy {
  const rules = rulesByResource[resource];
  if (rules === undefined) return generic;
  const { defaults = all(), prepare = (object: KubernetesObject) => object, ...hooks } = rules;
  return {
    ...generic,
    applyDefaults: (object) => ({ ...object, ...defaults(object) }),
    prepareForCreate: (object, context) =>
      prepare(generic.prepareForCreate(object, context), undefined, context),
    prepareForUpdate: (object, old, context) =>
      prepare(generic.prepareForUpdate(object, old, context), old, context),
    ...hooks,
    validate: (object, old) => withoutGateErrors(rules.validate(object, old), object, old),
  };
}
