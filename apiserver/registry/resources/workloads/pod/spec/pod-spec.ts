/**
 * The spec of a pod, in pods and in the templates of workloads (k8s: core/validation,
 * ValidatePodSpec). What pods alone must satisfy, and what of them may change, is in
 * `pod-changes.ts`.
 */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
} from '../../../../../machinery/field-error';
import { isTrueAt, listAt, numberAt, objectsAt, textAt } from '../../../../../machinery/fields';
import { isJsonObject } from '../../../../../machinery/json';
import { annotationErrors, labelErrors } from '../../../../../machinery/label-validation';
import type { Json, JsonObject } from '../../../../../machinery/object';
import { ipAddress } from '../../../validation/addresses';
import {
  all,
  distinct,
  each,
  fields,
  object,
  oneOf,
  required,
  type Check,
  type FieldErrors,
} from '../../../validation/check';
import { dnsLabel, dnsSubdomain, qualifiedName, searchDomain } from '../../../validation/formats';
import { containerResourceName, resourceRequirements } from '../../../validation/quantities';
import {
  affinity,
  deadlineSeconds,
  nodeLabels,
  tolerations,
  topologySpread,
} from '../../../validation/scheduling';
import { containerErrors, hostPortErrors, livingErrors, type ContainerContext } from './containers';
import { wholePodErrors } from './pod-resources';
import { hostNamespaceErrors, podSecurityContext } from './security';
import { checkVolumes } from './volumes';

/** Where a spec stands: a pod's own must be complete, a template's is completed later. */
export type PodSpecPlace = 'pod' | 'template';

const dnsConfig = fields({
  nameservers: all(each(ipAddress), atMost(3, 'nameservers')),
  searches: all(atMost(32, 'search paths'), each(searchDomain)),
  options: each((option, at) =>
    textAt(option, 'name') === '' ? [requiredField(at, 'must not be empty')] : [],
  ),
});

function atMost(most: number, what: string): Check {
  return (value, at) =>
    listAt(value).length > most
      ? [invalidField(at, value, `must not have more than ${String(most)} ${what}`)]
      : [];
}

/** Without the cluster's name servers a pod needs its own. */
const ownNameservers = object((spec, at) => {
  if (spec['dnsPolicy'] !== 'None') return [];
  const place = `${at}.dnsConfig`;
  if (spec['dnsConfig'] === undefined) {
    return [requiredField(place, 'must provide `dnsConfig` when `dnsPolicy` is None')];
  }
  const detail = 'must provide at least one DNS nameserver when `dnsPolicy` is None';
  const count = listAt(spec, 'dnsConfig', 'nameservers').length;
  return count === 0 ? [requiredField(`${place}.nameservers`, detail)] : [];
});

const resourceClaims = all(
  each(
    fields({ name: required(dnsLabel) }),
    object((claim, at) => {
      const names = ['resourceClaimName', 'resourceClaimTemplateName'];
      const count = names.filter((name) => claim[name] !== undefined).length;
      if (count === 1) return [];
      const detail =
        count === 0
          ? 'must specify one of: `resourceClaimName`, `resourceClaimTemplateName`'
          : 'at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified';
      return [invalidField(at, claim, detail)];
    }),
    fields({ resourceClaimName: dnsSubdomain, resourceClaimTemplateName: dnsSubdomain }),
  ),
  distinct('name'),
);

const beforeContainers = fields({ resourceClaims });

const afterContainers = all(
  fields({
    resources: resourceRequirements(containerResourceName),
    restartPolicy: required(oneOf('Always', 'OnFailure', 'Never')),
    dnsPolicy: required(oneOf('ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None')),
    nodeSelector: nodeLabels,
    securityContext: podSecurityContext,
    affinity,
  }),
  ownNameservers,
  fields({
    dnsConfig,
    readinessGates: each(fields({ conditionType: required(qualifiedName) })),
    schedulingGates: all(each(fields({ name: required(qualifiedName) })), distinct('name')),
    topologySpreadConstraints: topologySpread,
  }),
  object(hostNamespaceErrors),
  fields({
    serviceAccountName: dnsSubdomain,
    nodeName: dnsSubdomain,
    activeDeadlineSeconds: deadlineSeconds,
    hostname: dnsLabel,
    subdomain: dnsLabel,
    tolerations,
    hostAliases: each(fields({ ip: required(ipAddress), hostnames: each(dnsSubdomain) })),
    priorityClassName: dnsSubdomain,
    runtimeClassName: dnsSubdomain,
    preemptionPolicy: oneOf('PreemptLowerPriority', 'Never'),
    os: fields({ name: required(oneOf('linux', 'windows'), 'cannot be empty') }),
  }),
);

/** What is wrong with a pod's spec. */
export function podSpecErrors(spec: JsonObject, at: string, place: PodSpecPlace): FieldErrors {
  const volumes = checkVolumes(
    objectsAt(spec, 'volumes'),
    `${at}.volumes`,
    place === 'pod' ? {} : undefined,
  );
  const context: ContainerContext = {
    volumes: volumes.valid,
    claims: listAt(spec, 'resourceClaims').map((claim) => textAt(claim, 'name')),
    graceSeconds: numberAt(spec, 'terminationGracePeriodSeconds') ?? 0,
  };
  return [
    ...volumes.errors,
    ...beforeContainers(spec, at),
    ...mainContainerErrors(spec, `${at}.containers`, context),
    ...initContainerErrors(spec, `${at}.initContainers`, context),
    ...hostNetworkErrors(spec, `${at}.containers`, place),
    ...afterContainers(spec, at),
    ...wholePodErrors(spec, at),
  ];
}

function mainContainerErrors(spec: JsonObject, at: string, context: ContainerContext): FieldErrors {
  const containers = listAt(spec, 'containers');
  if (containers.length === 0) return [requiredField(at, '')];
  return [
    ...each(
      object((container, path) => [
        ...containerErrors(container, path, context),
        ...livingErrors(container, path, context),
      ]),
    )(containers, at),
    ...distinct('name')(containers, at),
    ...hostPortErrors(containers, at),
  ];
}

/** They run before the others, one by one, unless they restart always: then they are sidecars. */
function initContainerErrors(spec: JsonObject, at: string, context: ContainerContext): FieldErrors {
  const names = new Set(listAt(spec, 'containers').map((container) => textAt(container, 'name')));
  return listAt(spec, 'initContainers').flatMap((container, i) => {
    if (!isJsonObject(container)) return [];
    const path = `${at}[${String(i)}]`;
    const name = textAt(container, 'name');
    const isTaken = names.has(name);
    names.add(name);
    return [
      ...containerErrors(container, path, context),
      ...(isTaken ? [duplicateField(`${path}.name`, name)] : []),
      ...hostPortErrors([container], at),
      ...(container['restartPolicy'] === 'Always'
        ? livingErrors(container, path, context)
        : endingErrors(container, path)),
    ];
  });
}

function endingErrors(container: JsonObject, at: string): FieldErrors {
  const detail = 'may not be set for init containers without restartPolicy=Always';
  return ['lifecycle', 'livenessProbe', 'readinessProbe', 'startupProbe']
    .filter((name) => container[name] !== undefined)
    .map((name) => forbiddenField(`${at}.${name}`, detail));
}

/** In the node's network a container's port is the node's. */
function hostNetworkErrors(spec: JsonObject, at: string, place: PodSpecPlace): FieldErrors {
  if (!isTrueAt(spec, 'hostNetwork')) return [];
  const portErrors = (port: Json, path: string): FieldErrors => {
    const [inside, outside] = [
      numberAt(port, 'containerPort') ?? 0,
      numberAt(port, 'hostPort') ?? 0,
    ];
    if (inside === outside || (outside === 0 && place === 'template')) return [];
    const detail = 'must match `containerPort` when `hostNetwork` is true';
    return [invalidField(`${path}.hostPort`, outside, detail)];
  };
  return listAt(spec, 'containers').flatMap((container, i) =>
    listAt(container, 'ports').flatMap((port, j) =>
      portErrors(port, `${at}[${String(i)}].ports[${String(j)}]`),
    ),
  );
}

/** A template as workloads carry it. */
export const podTemplate = object((template, at) => {
  const spec = template['spec'];
  const metadata = isJsonObject(template['metadata']) ? template['metadata'] : {};
  const detail = 'ephemeral containers not allowed in pod template';
  return [
    // k8s leaves `metadata` out of these two paths.
    ...labelErrors(metadata['labels'], `${at}.labels`),
    ...annotationErrors(metadata['annotations'], `${at}.annotations`),
    ...podSpecErrors(isJsonObject(spec) ? spec : {}, `${at}.spec`, 'template'),
    ...(listAt(spec, 'ephemeralContainers').length > 0
      ? [forbiddenField(`${at}.spec.ephemeralContainers`, detail)]
      : []),
  ];
});
