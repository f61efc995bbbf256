/** APIServices (k8s: kube-aggregator, apiregistration/validation). */
import { invalidField } from '../../../machinery/field-error';
import { objectAt, textAt } from '../../../machinery/fields';
import type { JsonObject } from '../../../machinery/object';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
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

/** The defaults and validation of APIServices. A local one is Available from the start. */
export const apiServiceRules: KindRules = {
  defaults: fill.inside('spec', servicePortDefault),
  initialStatus: (service, { now }) =>
    isLocal(objectAt(service, 'spec'))
      ? { conditions: [{ ...AVAILABLE, lastTransitionTime: now }] }
      : {},
  check: all(nameMatchesSpec, fields({ spec: serviceSpec })),
  checkStatus: fields({
    status: fields({
      conditions: each(fields({ status: alwaysOneOf('True', 'False', 'Unknown') })),
    }),
  }),
  statusKeepsMetadata: true,
};
