/** The spec of a pod, in pods and in templates (k8s: core/validation, ValidatePodSpec). */
import type { FeatureGates } from '../../../../../features';
import { invalidField } from '../../../../../machinery/field-error';
import type { FieldName } from '../../../../../machinery/field-names';
import { listAt, objectsAt, textAt, textsAt } from '../../../../../machinery/fields';
import { dnsSubdomainProblems } from '../../../../../machinery/name-validation';
import type { JsonObject, ObjectMeta } from '../../../../../machinery/object';
import { ambiguousAddress, ipAddress } from '../../../validation/addresses';
import {
  all,
  distinct,
  each,
  fields,
  forbiddenIfSet,
  invalidIfSet,
  maxBytes,
  misplaced,
  oneOf,
  optional,
  present,
  required,
  text,
  untilError,
  when,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import { dnsLabel, dnsSubdomain, qualifiedName, searchDomain } from '../../../validation/formats';
import { withOlderCauses } from '../../../validation/older-causes';
import { containerResourceName, resourceRequirements } from '../../../validation/quantities';
import {
  affinity,
  deadlineSeconds,
  nodeLabels,
  tolerations,
  topologySpread,
  uncheckedNodeValues,
} from '../../../validation/scheduling';
import { emptyDriverName } from '../../../validation/volumes';
import { containerErrors } from './containers';
import { environmentFiles } from './environment';
import { hostProcesses, operatingSystem } from './operating-system';
import { perOptions, type PodOptions } from './options';
import { podResources } from './pod-resources';
import { podClaimErrors, podClaimsOf } from './resource-claims';
import { podSecurity, userNamespace } from './security';
import { stopSignals } from './stop-signals';
import { checkVolumes } from './volumes';

function atMost(
  most: number,
  what: string,
  sizeOf = (list: readonly string[]) => list.length,
): Check {
  return (value, at) =>
    sizeOf(textsAt(value)) > most
      ? [invalidField(at, value, `must not have more than ${most} ${what}`)]
      : [];
}

const strictSearchDomain = text((domain) => dnsSubdomainProblems(domain.replace(/\.$/, '')));

const dnsConfig = (gates: FeatureGates): Check =>
  fields({
    nameservers: all(atMost(3, 'nameservers'), each(ipAddress)),
    searches: all(
      atMost(32, 'search paths'),
      atMost(
        2048,
        'characters (including spaces) in the search list',
        (list) => list.join(' ').length,
      ),
      each(gates.isEnabled('RelaxedDNSSearchValidation') ? searchDomain : strictSearchDomain),
    ),
    options: each(misplaced('name', required(undefined, 'must not be empty'))),
  });

const ownNameservers = required(
  fields({
    nameservers: required(
      undefined,
      'must provide at least one DNS nameserver when `dnsPolicy` is None',
    ),
  }),
  'must provide `dnsConfig` when `dnsPolicy` is None',
);

const dnsWithoutPolicy = when(
  ({ dnsPolicy }) => dnsPolicy === 'None',
  fields({ dnsConfig: ownNameservers }),
);

const gateNames = all(each(qualifiedName), distinct());
const schedulingGates = optional((gates, at) =>
  gateNames(
    listAt(gates).map((gate) => textAt(gate, 'name')),
    at,
  ),
);

const excludesHostnameOverride = (field: FieldName): Check =>
  when(
    (spec) => spec[field] === true,
    fields({ hostnameOverride: forbiddenIfSet(`may not be specified when ${field} is true`) }),
  );

const requirements = resourceRequirements(containerResourceName);

/** A pod's host ports are defaulted to the container ports; a template's may be left out. */
const hostNetworkPort = when(
  ({ hostPort, containerPort }) => hostPort !== containerPort,
  fields({
    hostPort: present(invalidIfSet('must match `containerPort` when `hostNetwork` is true')),
  }),
);

const beforeSecurity = perOptions(({ gates }) =>
  all(
    stopSignals,
    podResources(gates),
    when(
      ({ hostNetwork }) => hostNetwork === true,
      fields({ containers: each(fields({ ports: each(hostNetworkPort) })) }),
    ),
    fields({
      restartPolicy: required(oneOf('Always', 'OnFailure', 'Never')),
      dnsPolicy: required(oneOf('ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None')),
      nodeSelector: nodeLabels,
    }),
  ),
);

const afterSecurity = perOptions(({ gates }) =>
  all(
    fields({ affinity }),
    untilError(dnsWithoutPolicy, fields({ dnsConfig: dnsConfig(gates) })),
    fields({
      readinessGates: each(fields({ conditionType: qualifiedName })),
      schedulingGates,
      topologySpreadConstraints: optional(topologySpread(gates)),
    }),
    hostProcesses,
    userNamespace(gates),
    excludesHostnameOverride('setHostnameAsFQDN'),
    excludesHostnameOverride('hostNetwork'),
    fields({
      hostnameOverride: optional(all(maxBytes(64), dnsSubdomain)),
      podNetwork: forbiddenIfSet('the NetworkIsolatedPods feature gate is disabled'),
      serviceAccountName: dnsSubdomain,
      nodeName: dnsSubdomain,
      activeDeadlineSeconds: deadlineSeconds,
      hostname: dnsLabel,
      subdomain: dnsLabel,
      tolerations,
      hostAliases: each(fields({ ip: ipAddress, hostnames: each(dnsSubdomain) })),
      priorityClassName: present(dnsSubdomain),
      runtimeClassName: dnsSubdomain,
      preemptionPolicy: optional(required(oneOf('PreemptLowerPriority', 'Never'))),
      overhead: optional((limits, at) => requirements({ limits }, at)),
    }),
    operatingSystem,
    environmentFiles,
  ),
);

const olderCauses = [ambiguousAddress, emptyDriverName, uncheckedNodeValues];

/** Errors of a pod spec; `pod` is the metadata of the pod, and undefined in a template. */
export function podSpecErrors(
  spec: JsonObject,
  at: string,
  options: PodOptions,
  pod?: ObjectMeta,
): FieldErrors {
  const volumes = checkVolumes(objectsAt(spec, 'volumes'), `${at}.volumes`, pod, options.gates);
  return withOlderCauses(options.gates, olderCauses, [
    ...volumes.errors,
    ...podClaimErrors(spec, at, pod),
    ...containerErrors({ options, spec, volumes: volumes.valid, claims: podClaimsOf(spec) }, at),
    ...all(beforeSecurity(options), podSecurity(options), afterSecurity(options))(spec, at),
  ]);
}
