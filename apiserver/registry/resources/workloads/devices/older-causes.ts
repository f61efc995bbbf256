/** How older versions report the errors of resource.k8s.io. */
import type { FeatureGates } from '../../../../features';
import { requiredField } from '../../../../machinery/field-error';
import type { FieldErrors } from '../../validation/check';
import { withOlderCauses, type OlderCause } from '../../validation/older-causes';
import { emptyDriverName } from '../../validation/volumes';

/** By list, the field at which a repeated item is reported. */
const keys = {
  'devices.requests': 'name',
  firstAvailable: 'name',
  'spec.devices': 'name',
  sharedCounters: 'name',
  consumesCounters: 'counterSet',
  reservedFor: 'uid',
  'status.devices': 'deviceID',
};

const causes: readonly OlderCause[] = [
  emptyDriverName,
  {
    before: 'DRAStricterValues',
    error: /more than one slash$|devices\[\d+\]\.nodeSelector.*exactly one node selector term$/,
    was: () => [],
  },
  ...Object.entries(keys).map(([list, key]): OlderCause => ({
    before: 'DRADeclarativeValidation',
    error: new RegExp(`^[^:]*${list}\\[\\d+\\]: Duplicate`),
    was: (error) => [{ ...error, field: `${error.field}.${key}` }],
  })),
  {
    before: 'DRADeclarativeValidation',
    error: /(Attribute|\.(attributes|capacity)\[.*\]): Invalid value: "": /,
    was: ({ field, message }) => [requiredField(field, message.replace(/^.*?"": /, ''))],
  },
  {
    before: 'DRAConsumableCapacity',
    error: /\.constraints\[\d+\]: Required/,
    was: ({ field }) => [requiredField(`${field}.matchAttribute`, '')],
  },
];

/** The errors of a class, claim or slice, as a server with these gates reports them. */
export function deviceErrors(gates: FeatureGates, errors: FieldErrors): FieldErrors {
  return withOlderCauses(gates, causes, errors);
}
