/** DeviceClasses (k8s: resource/validation). */
import { valueAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { GatedKind } from '../../builtin-kind';
import { ageOnly } from '../../printers/columns';
import { fields, textThat } from '../../validation/check';
import { isExtended } from '../../validation/quantities';
import { boundedList, deviceConfiguration } from './device-fields';
import { dropGatedClassFields } from './gated-fields';
import { deviceErrors } from './older-causes';
import { deviceSelectors } from './selectors';

const classSpec = fields({
  config: boundedList(32, deviceConfiguration),
  extendedResourceName: textThat(isExtended, 'must be a valid extended resource name'),
});

/** Describes DeviceClasses. */
export const deviceClassKind: GatedKind = (gates) => ({
  group: 'resource.k8s.io',
  kind: 'DeviceClass',
  returnsDeletedObject: true,
  generationFields: ['spec'],
  prepare: dropGatedClassFields,
  validate: ({ spec }, old) => {
    const selectors = valueAt(spec, 'selectors');
    const origin = sameJson(selectors, valueAt(old, 'spec', 'selectors')) ? 'unchanged' : 'new';
    return [
      ...deviceSelectors(gates, origin)(selectors, 'spec.selectors'),
      ...deviceErrors(gates, classSpec(spec, 'spec')),
    ];
  },
  printer: ageOnly,
});
