/** DeviceClasses (k8s: resource/validation). */
import { fields, textThat } from '../../validation/check';
import { isExtended } from '../../validation/quantities';
import type { WorkloadRules } from '../rules';
import { boundedList, deviceConfiguration } from './device-fields';
import { deviceSelectors } from './selectors';

const classSpec = fields({
  selectors: deviceSelectors,
  config: boundedList(32, deviceConfiguration),
  extendedResourceName: textThat(isExtended, 'must be a valid extended resource name'),
});

/** Validates a DeviceClass's selectors, configuration and extended resource name. */
export const deviceClasses: WorkloadRules = { validate: ({ spec }) => classSpec(spec, 'spec') };
