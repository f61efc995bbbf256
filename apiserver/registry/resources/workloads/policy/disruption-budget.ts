/** PodDisruptionBudgets. */
import { invalidField } from '../../../../machinery/field-error';
import { labelSelectorErrors } from '../../../../machinery/label-validation';
import { all, fields, object, oneOf } from '../../validation/check';
import { atMostAllPercent, countOrPercent } from '../../validation/formats';

/** Validates a budget. */
export const disruptionBudget = fields({
  spec: all(
    object((spec, at) => {
      if (spec['minAvailable'] === undefined || spec['maxUnavailable'] === undefined) return [];
      return [invalidField(at, spec, 'minAvailable and maxUnavailable cannot be both set')];
    }),
    fields({
      minAvailable: all(countOrPercent, atMostAllPercent),
      maxUnavailable: all(countOrPercent, atMostAllPercent),
      selector: labelSelectorErrors,
      unhealthyPodEvictionPolicy: oneOf('AlwaysAllow', 'IfHealthyBudget'),
    }),
  ),
});
