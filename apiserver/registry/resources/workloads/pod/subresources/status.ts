/** `pods/status` (k8s: ValidatePodStatusUpdate). */
import type { FeatureGates } from '../../../../../features';
import { duplicateField, forbiddenField, invalidField } from '../../../../../machinery/field-error';
import {
  listAt,
  objectAt,
  objectsAt,
  textAt,
  valueAt,
  withoutFields,
} from '../../../../../machinery/fields';
import { canonicalJson } from '../../../../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../../../../machinery/object';
import {
  ambiguousAddress,
  canonicalIp,
  familyOf,
  ipAddress,
  ipWarningsFor,
} from '../../../validation/addresses';
import { immutable } from '../../../validation/change';
import {
  all,
  collect,
  distinct,
  each,
  eachUnindexed,
  fields,
  isRepeat,
  misplaced,
  number,
  object,
  required,
  textThat,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import { dnsLabel, dnsSubdomain, qualifiedName } from '../../../validation/formats';
import { withOlderCauses, type OlderCause } from '../../../validation/older-causes';
import { annotationChangeErrors, podAnnotationErrors } from '../annotations';
import { byName } from '../container-lists';
import { containerStatusErrors } from './container-status';

const observedGeneration = number((found) => found >= 0, 'must be a non-negative integer');

const progress = fields({
  conditions: each(fields({ observedGeneration }), misplaced('type', qualifiedName, 'Type')),
  observedGeneration,
});

const olderCauses: readonly OlderCause[] = [
  ambiguousAddress,
  {
    before: 'ContainerUserPath',
    error: /^[^:]*\.user\.linux\b/,
    was: (error) => [{ ...error, field: error.field.replace('.user.', '.') }],
  },
  {
    before: 'PodConditionPath',
    error: /^status\.conditions\[/,
    was: (error) => [{ ...error, field: error.field.replace('status', 'metadata') }],
  },
  {
    before: 'ClaimStatusNamePath',
    error: /^status\.resourceClaimStatuses\[\d+\]\.resourceClaimName:/,
    was: (error) => [{ ...error, field: error.field.replace(/resourceClaimName$/, 'name') }],
  },
];

/** Errors of a write through `/status`. */
export function podStatusErrors(
  gates: FeatureGates,
  pod: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  const status = objectAt(pod, 'status');
  // Earlier releases let a status update remove the class; such a pod may get it back.
  const hasClass = valueAt(old, 'status', 'qosClass') !== undefined;
  return withOlderCauses(gates, olderCauses, [
    ...annotationChangeErrors(pod, old),
    ...podAnnotationErrors(pod, 'metadata.annotations'),
    ...progress(status, 'status'),
    ...nominationErrors(gates, textAt(status, 'nominatedNodeName'), old),
    ...(hasClass ? immutable('status.qosClass')(pod, old) : []),
    ...containerStatusErrors(gates, pod, old),
    ...claimStatusErrors(pod),
    ...extendedClaimErrors(gates, pod),
    ...addressErrors(gates, pod, old, 'podIPs'),
    ...primaryHostErrors(status),
    ...addressErrors(gates, pod, old, 'hostIPs'),
  ]);
}

/** Warnings of a write through `/status`. */
export function podStatusWarnings(gates: FeatureGates, pod: KubernetesObject): readonly string[] {
  const ipWarnings = ipWarningsFor(gates);
  return ['podIPs', 'hostIPs'].flatMap((list) =>
    addressesOf(pod, list).flatMap((ip, i) => ipWarnings(ip, `status.${list}[${i}].ip`)),
  );
}

function nominationErrors(gates: FeatureGates, node: string, old: KubernetesObject): FieldErrors {
  if (node === '' || node === textAt(old, 'status', 'nominatedNodeName')) return [];
  const at = 'status.nominatedNodeName';
  const errors = dnsSubdomain(node, at);
  const isBound = textAt(old, 'spec', 'nodeName') !== '';
  if (!isBound || !gates.isEnabled('ClearingNominatedNodeNameAfterBinding')) return errors;
  return [...errors, forbiddenField(at, 'may not be set on pods that are already bound to a node')];
}

function addressesOf(pod: KubernetesObject, list: string): readonly string[] {
  return listAt(pod, 'status', list).map((item) => textAt(item, 'ip'));
}

function addressErrors(
  gates: FeatureGates,
  pod: KubernetesObject,
  old: KubernetesObject,
  list: string,
): FieldErrors {
  const at = `status.${list}`;
  const addresses = addressesOf(pod, list);
  const known = new Set(addressesOf(old, list));
  const errors = [
    ...collect(addresses, (ip, i) => (known.has(ip) ? [] : ipAddress(ip, `${at}[${i}]`))),
  ];
  if (addresses.length < 2) return errors;
  if (!gates.isEnabled('RepeatedPodIPOnlyInvalid')) errors.push(...distinct()(addresses, at));
  const parsed = addresses.map(canonicalIp);
  const broken = parsed.indexOf(undefined);
  if (broken !== -1) {
    const why = `invalid IP[${broken}]: ${addresses[broken] ?? ''}`;
    const message = `Internal error: failed to check for dual stack with error:${why}`;
    errors.push({ reason: 'InternalError', field: at, message });
  }
  const families = new Set(parsed.filter((ip) => ip !== undefined).map(familyOf));
  if (families.size === addresses.length) return errors;
  const detail = 'may specify no more than one IP for each IP family';
  return [
    ...errors,
    invalidField(
      at,
      addresses.map((IP) => ({ IP })),
      detail,
    ),
  ];
}

function primaryHostErrors(status: JsonObject): FieldErrors {
  const [first] = listAt(status, 'hostIPs');
  const ip = textAt(first, 'ip');
  if (first === undefined || ip === textAt(status, 'hostIP')) return [];
  return [invalidField('status.hostIPs[0].ip', ip, 'must be equal to `hostIP`')];
}

function claimStatusErrors(pod: KubernetesObject): FieldErrors {
  const statuses = valueAt(pod, 'status', 'resourceClaimStatuses');
  if (statuses === undefined) return [];
  const claims = byName(objectsAt(pod, 'spec', 'resourceClaims'));
  const name = textThat(
    (found) => claims.has(found),
    'must match the name of an entry in `spec.resourceClaims`',
  );
  const check = all(each(fields({ name, resourceClaimName: dnsSubdomain })), distinct('name'));
  return check(statuses, 'status.resourceClaimStatuses');
}

function extendedClaimErrors(gates: FeatureGates, pod: KubernetesObject): FieldErrors {
  const claim = valueAt(pod, 'status', 'extendedResourceClaimStatus');
  if (claim === undefined) return [];
  const containers = byName([
    ...objectsAt(pod, 'spec', 'initContainers'),
    ...objectsAt(pod, 'spec', 'containers'),
  ]);
  const seen = new Set<string>();
  const unique = object((mapping, at) => {
    const key = gates.isEnabled('SeveralRequestsPerResource')
      ? mapping
      : withoutFields(mapping, 'requestName');
    if (!isRepeat(seen, canonicalJson(key))) return [];
    return Object.keys(key).map((name) => duplicateField(`${at}.${name}`, textAt(key, name)));
  });
  return all(
    fields({
      requestMappings: required(
        each(requestedIn(containers), unique),
        'at least one request mapping is required',
      ),
      resourceClaimName: required(dnsSubdomain),
    }),
    misplaced('requestMappings', eachUnindexed(fields({ requestName: dnsLabel }))),
  )(claim, 'status.extendedResourceClaimStatus');
}

function requestedIn(containers: ReadonlyMap<string, JsonObject>): Check {
  const entry = (field: string): string =>
    `an entry in spec.initContainers.${field} or spec.containers.${field}`;
  return object(({ containerName, resourceName }, at) => {
    const container = containers.get(textAt(containerName));
    if (container === undefined) {
      const detail = `must match the name of ${entry('name')}`;
      return [invalidField(`${at}.containerName`, containerName, detail)];
    }
    if (Object.hasOwn(objectAt(container, 'resources', 'requests'), textAt(resourceName)))
      return [];
    const detail = `must match the extended resource name of ${entry('resources.requests')}`;
    return [invalidField(`${at}.resourceName`, resourceName, detail)];
  });
}
