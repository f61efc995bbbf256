/** APIServices (k8s: kube-aggregator, apiregistration/validation). */
import { invalidField } from '../../../machinery/field-error';
import { conditionOf, objectAt, textAt } from '../../../machinery/fields';
import type { JsonObject } from '../../../machinery/object';
import { withIdentityOf, withMetadata } from '../../object-meta';
import type { BuiltinKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer } from '../printers/columns';
import { always } from '../validation/change';
import {
  all,
  alwaysOneOf,
  each,
  fields,
  invalidIfSet,
  isUnset,
  number,
  object,
  orEmpty,
  orZero,
  required,
  when,
  type Check,
} from '../validation/check';
import { dns1035Label, dnsSubdomain } from '../validation/formats';
import { servicePort, servicePortDefault } from './webhooks';

const nameMatchesSpec = object((service) => {
  const name = textAt(service, 'metadata', 'name');
  const expected = `${textAt(service, 'spec', 'version')}.${textAt(service, 'spec', 'group')}`;
  const detail = `must be \`spec.version+"."+spec.group\`: ${JSON.stringify(expected)}`;
  return name === '' || name === expected ? [] : [invalidField('metadata.name', name, detail)];
});

function priority(most: number): Check {
  return orZero(
    number((value) => value > 0 && value <= most, `must be positive and less than ${most}`),
  );
}

const isLocal = ({ service }: JsonObject): boolean => service === undefined;

const serviceSpec = all(
  when(
    ({ version }) => version !== 'v1',
    fields({
      group: required(undefined, 'only v1 may have an empty group and it better be legacy kube'),
    }),
  ),
  fields({
    group: dnsSubdomain,
    version: orEmpty(dns1035Label),
    groupPriorityMinimum: priority(20_000),
    versionPriority: priority(1000),
    service: fields({ namespace: required(), name: required(), port: servicePort }),
  }),
  when(
    isLocal,
    fields({
      caBundle: invalidIfSet('local APIServices may not have a caBundle'),
      insecureSkipTLSVerify: invalidIfSet('local APIServices may not have insecureSkipTLSVerify'),
    }),
  ),
  when(
    (spec) => !isLocal(spec) && !isUnset(spec['caBundle']),
    fields({ insecureSkipTLSVerify: invalidIfSet('may not be true if caBundle is present') }),
  ),
);

const AVAILABLE = {
  type: 'Available',
  status: 'True',
  reason: 'Local',
  message: 'Local APIServices are always available',
};

const apiServicePrinter = printer([column('Service'), column('Available')], (object) => {
  const service = objectAt(object, 'spec', 'service');
  const hasService = textAt(service, 'name') !== '';
  const available = conditionOf(object, 'Available');
  const isAvailable = textAt(available, 'status') === 'True';
  const state = textAt(available, 'status') || 'Unknown';
  const reason = textAt(available, 'reason');
  return [
    hasService ? `${textAt(service, 'namespace')}/${textAt(service, 'name')}` : 'Local',
    isAvailable || reason === '' ? state : `${state} (${reason})`,
  ];
});

/** Describes APIServices. */
export const apiServiceKind: BuiltinKind = {
  group: 'apiregistration.k8s.io',
  kind: 'APIService',
  categories: ['api-extensions'],
  keySegment: 'apiregistration.k8s.io/apiservices',
  // Names are `version.group`, so the core group's is `v1.`, which is no DNS name.
  nameRule: 'pathSegment',
  requiresQualifiedFinalizers: false,
  allowUnconditionalUpdate: false,
  defaults: fill.inside('spec', servicePortDefault),
  initialStatus: (service, { now }) =>
    isLocal(objectAt(service, 'spec'))
      ? { conditions: [{ ...AVAILABLE, lastTransitionTime: now }] }
      : {},
  validate: always(nameMatchesSpec, fields({ spec: serviceSpec })),
  validateStatusUpdate: always(
    fields({
      status: fields({
        conditions: each(fields({ status: alwaysOneOf('True', 'False', 'Unknown') })),
      }),
    }),
  ),
  statusKeepsMetadata: true,
  prepareForStatusUpdate(service, old) {
    // k8s does not reset this field, so validation rejects a new one.
    const { deletionTimestamp } = service.metadata;
    const kept = withMetadata(withIdentityOf(old, service), { deletionTimestamp });
    return { ...kept, status: service['status'] };
  },
  otherVersions: [{ apiVersion: 'apiregistration.k8s.io/v1beta1', toStored: (same) => same }],
  printer: apiServicePrinter,
};
