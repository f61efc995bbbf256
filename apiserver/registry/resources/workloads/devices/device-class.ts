/** DeviceClasses (k8s: resource/validation). */
import type { BuiltinKind } from '../../builtin-kind';
import { ageOnly } from '../../printers/columns';
import { fields, textThat } from '../../validation/check';
import { isExtended } from '../../validation/quantities';
import { boundedList, deviceConfiguration } from './device-fields';
import { deviceSelectors } from './selectors';

const classSpec = fields({
  selectors: deviceSelectors,
  config: boundedList(32, deviceConfiguration),
  extendedResourceName: textThat(isExtended, 'must be a valid extended resource name'),
});

/** Describes DeviceClasses. */
export const deviceClassKind: BuiltinKind = {
  group: 'resource.k8s.io',
  kind: 'DeviceClass',
  returnsDeletedObject: true,
  generationFields: ['spec'],
  validate: ({ spec }) => classSpec(spec, 'spec'),
  printer: ageOnly,
};
