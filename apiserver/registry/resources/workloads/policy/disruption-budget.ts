/** PodDisruptionBudgets (k8s: policy/validation). */
import { valueAt } from '../../../../machinery/fields';
import { labelSelectorErrors } from '../../../../machinery/label-validation';
import type { BuiltinKind } from '../../builtin-kind';
import { column, countAt, printer, scalarText } from '../../printers/columns';
import { all, fields, invalidIfSet, oneOf, when } from '../../validation/check';
import { conditions } from '../../validation/conditions';
import { countOrShare, counts } from '../counts';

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

const budgetPrinter = printer(
  [column('Min Available'), column('Max Unavailable'), column('Allowed Disruptions', 'integer')],
  (object) => [
    scalarText(valueAt(object, 'spec', 'minAvailable')) || 'N/A',
    scalarText(valueAt(object, 'spec', 'maxUnavailable')) || 'N/A',
    countAt(object, 'status', 'disruptionsAllowed'),
  ],
);

export const podDisruptionBudgetKind: BuiltinKind = {
  group: 'policy',
  kind: 'PodDisruptionBudget',
  shortNames: ['pdb'],
  nameRule: 'pathSegment',
  requiresQualifiedFinalizers: false,
  allowUnconditionalUpdate: false,
  generationFields: ['spec'],
  validate: ({ spec }) => budgetSpec(spec, 'spec'),
  validateStatusUpdate: ({ status }) => budgetStatus(status, 'status'),
  printer: budgetPrinter,
};
