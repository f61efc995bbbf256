/** The devices that a ResourceClaim requests (k8s: resource/validation). */
import type { Origin } from '../../../../cel';
import type { FeatureGates } from '../../../../features';
import { invalidField, requiredField } from '../../../../machinery/field-error';
import { listAt, objectsAt, textAt } from '../../../../machinery/fields';
import { labelValueProblems } from '../../../../machinery/name-validation';
import type { Json } from '../../../../machinery/object';
import {
  all,
  collect,
  each,
  fields,
  invalidIfSet,
  isUnset,
  object,
  oneOf,
  required,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from '../../validation/check';
import { dnsLabel, dnsSubdomain, qualifiedName } from '../../validation/formats';
import { greaterThanZero } from '../../validation/scheduling';
import { byName } from '../pod/container-lists';
import {
  attributeName,
  boundedList,
  boundedSet,
  capacityAmounts,
  deviceConfiguration,
  deviceTaintEffect,
  keyedBy,
} from './device-fields';
import { deviceSelectors } from './selectors';

/** The most requests, constraints, configurations and results of a claim. */
export const CLAIM_ITEMS_MAX = 32;

const toleration = (gates: FeatureGates): Check =>
  all(
    fields({
      key: qualifiedName,
      operator: oneOf('Equal', 'Exists'),
      effect: deviceTaintEffect(gates),
    }),
    when(
      ({ operator }) => operator === 'Exists',
      fields({ value: invalidIfSet('must be empty for operator `Exists`') }),
    ),
    when(({ operator }) => operator === 'Equal', fields({ value: text(labelValueProblems) })),
  );

const exactRequest = (gates: FeatureGates, origin: Origin): Check =>
  all(
    fields({
      deviceClassName: required(dnsSubdomain),
      selectors: deviceSelectors(gates, origin),
      allocationMode: oneOf('All', 'ExactCount'),
      tolerations: each(toleration(gates)),
      capacity: fields({ requests: capacityAmounts(gates) }),
    }),
    when(
      ({ allocationMode }) => allocationMode === 'All',
      fields({ count: invalidIfSet("must not be specified when allocationMode is 'All'") }),
    ),
    when(
      ({ allocationMode }) => allocationMode === 'ExactCount',
      fields({ count: greaterThanZero }),
    ),
  );

const named = fields({ name: dnsLabel });

const oneRequestKind = object((request, at) => {
  if (isUnset(request['exactly']) !== isUnset(request['firstAvailable'])) return [];
  const detail = 'exactly one of `exactly` or `firstAvailable` is required';
  return isUnset(request['exactly'])
    ? [requiredField(at, detail)]
    : [invalidField(at, null, `${detail}, but multiple fields are set`)];
});

function request(exactly: Check): Check {
  const firstAvailable = boundedSet(8, all(named, exactly), keyedBy('name'));
  return all(named, untilError(oneRequestKind, fields({ exactly, firstAvailable })));
}

const attributeWithDomain = all(
  attributeName,
  textThat(
    (name) => name.includes('/'),
    'a fully qualified name must be a domain and a name separated by a slash',
  ),
);

const constrainedAttribute = object((constraint, at) => {
  const field = ['matchAttribute', 'distinctAttribute'].find(
    (name) => constraint[name] !== undefined,
  );
  if (field !== undefined) return attributeWithDomain(constraint[field], `${at}.${field}`);
  const detail = 'exactly one of "matchAttribute" or "distinctAttribute" is required';
  // Kubernetes says this although none is set.
  return [requiredField(at, `${detail}, but multiple fields are set`)];
});

/** Checks a reference to one of the requests in `devices`: `request` or `request/subrequest`. */
export function requestReference(devices: Json | undefined): Check {
  const names = new Set<string>();
  for (const [name, found] of byName(objectsAt(devices, 'requests'))) {
    names.add(name);
    for (const option of listAt(found, 'firstAvailable'))
      names.add(`${name}/${textAt(option, 'name')}`);
  }
  const detail =
    'must be the name of a request in the claim or the name of a request and a subrequest ' +
    "separated by '/'";
  return (value, at) => {
    const parts = textAt(value).split('/');
    if (parts.length > 2) return [invalidField(at, value, detail)];
    const errors = collect(parts, (part) => dnsLabel(part, at));
    return names.has(textAt(value)) ? errors : [...errors, invalidField(at, value, detail)];
  };
}

export const deviceClaimSpec = (gates: FeatureGates, origin: Origin): Check =>
  fields({
    devices: (devices, at) => {
      const references = fields({
        requests: boundedSet(CLAIM_ITEMS_MAX, requestReference(devices)),
      });
      return fields({
        requests: boundedSet(
          CLAIM_ITEMS_MAX,
          request(exactRequest(gates, origin)),
          keyedBy('name'),
        ),
        constraints: boundedList(CLAIM_ITEMS_MAX, all(references, constrainedAttribute)),
        config: boundedList(CLAIM_ITEMS_MAX, all(references, deviceConfiguration)),
      })(devices, at);
    },
  });
