/** PodDisruptionBudgets (k8s: policy/validation). */
import { labelSelectorErrors } from '../../../../machinery/label-validation';
import { all, fields, invalidIfSet, oneOf, when } from '../../validation/check';
import { conditions } from '../../validation/conditions';
import { countOrShare, counts } from '../counts';
import type { WorkloadRules } from '../rules';

const budgetSpec = all(
  when(
    ({ minAvailable, maxUnavailable }) =>
      minAvailable !== undefined && maxUnavailable !== undefined,
    invalidIfSet('minAvailable and maxUnavailable cannot be both set'),
  ),
  fields({
    minAvailable: countOrShare,
    maxUnavailable: countOrShare,
    selector: labelSelectorErrors,
    unhealthyPodEvictionPolicy: oneOf('AlwaysAllow', 'IfHealthyBudget'),
  }),
);

const budgetStatus = all(
  fields({ conditions }),
  counts('disruptionsAllowed', 'currentHealthy', 'desiredHealthy', 'expectedPods'),
);

/** PodDisruptionBudget */
export const disruptionBudgets: WorkloadRules = {
  validate: ({ spec }) => budgetSpec(spec, 'spec'),
  validateStatusUpdate: ({ status }) => budgetStatus(status, 'status'),
};
