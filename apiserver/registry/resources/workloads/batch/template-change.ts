/** While a suspended Job has no pods, their metadata, placement and resources may change. */
import type { FeatureGates } from '../../../../features';
import { isTrueAt, objectAt, withoutFields } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { JsonObject } from '../../../../machinery/object';
import { all, each, without } from '../../defaults/fill';
import { immutableValue, type ChangeCheck } from '../../validation/change';
import { isUnset } from '../../validation/check';
import { withoutNodeSelection } from '../pod/update';
import { hasJobCondition } from './job-status';

const withoutResources = all(
  each('containers', without('resources')),
  each('initContainers', without('resources')),
);

function withoutPlacement(spec: JsonObject): JsonObject {
  return withoutFields(withoutNodeSelection(spec), 'tolerations', 'schedulingGates');
}

/** Rejects any other change to `spec.template` (k8s: validatePodTemplateUpdate). */
export function templateChange(gates: FeatureGates): ChangeCheck {
  return (job, old) => {
    const status = objectAt(old, 'status');
    const isSuspended = isTrueAt(old, 'spec', 'suspend');
    const isNew = isSuspended && status['startTime'] === undefined;
    const isStopped =
      (isNew || (isSuspended && hasJobCondition(status, 'Suspended'))) && isUnset(status['active']);
    const mayMove = gates.isEnabled('MutableSchedulingDirectivesForSuspendedJobs')
      ? isStopped
      : isNew;
    const mayResize = gates.isEnabled('MutablePodResourcesForSuspendedJobs') && isStopped;
    const immutablePart = (template: JsonObject): JsonObject => {
      const spec = (mayResize ? withoutResources : all())(objectAt(template, 'spec'));
      return mayMove ? withoutPlacement(spec) : { ...template, spec };
    };
    const template = objectAt(job, 'spec', 'template');
    if (sameJson(immutablePart(template), immutablePart(objectAt(old, 'spec', 'template'))))
      return [];
    return mayResize
      ? immutableValue(template['spec'], 'spec.template.spec')
      : immutableValue(template, 'spec.template');
  };
}
