/**
 * The strategy of each built-in resource: flags from the tables here, hooks from the kind's rules.
 * The values are those of k8s pkg/registry/…/strategy.go.
 */
import { sameJson } from '../../machinery/json';
import type { NameRule } from '../../machinery/name-validation';
import type { BuiltinResource } from '../../schema';
import { strategyOf, type Strategy } from '../strategy';
import { hooksOf } from './kind-rules';
import { rulesOf } from './kinds';
import { withWorkloadRules } from './workloads/strategies';

const createdOnUpdate: ReadonlySet<string> = new Set([
  'clusterrolebindings',
  'clusterroles',
  'endpoints',
  'events',
  'leases',
  'limitranges',
  'rolebindings',
  'roles',
  'runtimeclasses',
  'services',
]);

/** A PUT must name the resourceVersion it replaces. */
const neverUnconditional: ReadonlySet<string> = new Set([
  'apiservices',
  'csidrivers',
  'csinodes',
  'csistoragecapacities',
  'customresourcedefinitions',
  'leases',
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
  'mutatingwebhookconfigurations',
  'poddisruptionbudgets',
  'runtimeclasses',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
  'validatingwebhookconfigurations',
  'volumeattachments',
]);

const returnedOnDelete: ReadonlySet<string> = new Set([
  'csidrivers',
  'csinodes',
  'deviceclasses',
  'namespaces',
  'persistentvolumeclaims',
  'persistentvolumes',
  'pods',
  'podtemplates',
  'resourceclaims',
  'resourceclaimtemplates',
  'resourcequotas',
  'resourceslices',
  'serviceaccounts',
  'services',
  'storageclasses',
  'volumeattachments',
  'volumeattributesclasses',
]);

/** Resources that count generations, with the fields whose change begins a new one. */
const generationFields: Readonly<Record<string, readonly string[]>> = {
  cronjobs: ['spec'],
  customresourcedefinitions: ['spec'],
  daemonsets: ['spec'],
  deployments: ['spec'],
  deviceclasses: ['spec'],
  endpointslices: ['addressType', 'endpoints', 'ports'],
  flowschemas: ['spec'],
  ingressclasses: ['spec'],
  ingresses: ['spec'],
  jobs: ['spec'],
  mutatingadmissionpolicies: ['spec'],
  mutatingadmissionpolicybindings: ['spec'],
  mutatingwebhookconfigurations: ['webhooks'],
  networkpolicies: ['spec'],
  poddisruptionbudgets: ['spec'],
  pods: ['spec'],
  podtemplates: ['template'],
  priorityclasses: [],
  prioritylevelconfigurations: ['spec'],
  replicasets: ['spec'],
  replicationcontrollers: ['spec'],
  resourceslices: ['spec'],
  statefulsets: ['spec'],
  validatingadmissionpolicies: ['spec'],
  validatingadmissionpolicybindings: ['spec'],
  validatingwebhookconfigurations: ['webhooks'],
};

const nameRules: Readonly<Record<string, NameRule>> = {
  // Names are `version.group`, so the core group's is `v1.`, which is no DNS name.
  apiservices: 'pathSegment',
  certificatesigningrequests: 'pathSegment',
  clusterrolebindings: 'pathSegment',
  clusterroles: 'pathSegment',
  ipaddresses: 'pathSegment',
  namespaces: 'dnsLabel',
  poddisruptionbudgets: 'pathSegment',
  rolebindings: 'pathSegment',
  roles: 'pathSegment',
  // k8s: RelaxedServiceNameValidation, on since 1.36; before, names began with a letter.
  services: 'dnsLabel',
  statefulsets: 'dnsLabel',
};

/** Groups whose finalizers need no domain. */
const plainFinalizerGroups: ReadonlySet<string> = new Set([
  'admissionregistration.k8s.io',
  'apiextensions.k8s.io',
  'apiregistration.k8s.io',
  'coordination.k8s.io',
  'node.k8s.io',
  'policy',
]);

/** k8s: GetResetFields, where it names more than the other one of spec and status. */
const unownedFields: Readonly<Record<string, Strategy['unownedFields']>> = {
  certificatesigningrequests: {
    '': ['spec'],
    approval: ['status.certificate'],
    status: ['status.conditions'],
  },
  deployments: { status: ['metadata.labels'] },
  pods: { status: ['metadata.deletionTimestamp', 'metadata.ownerReferences'] },
  resourceclaims: { status: ['metadata'] },
};

/** k8s: --event-ttl */
const eventTtlSeconds = 3600;

/** The strategy of a built-in resource. */
export function builtinStrategy(found: BuiltinResource): Strategy {
  const { resource, verbs } = found;
  const hasStatus = found.subresources.some((each) => each.name === 'status');
  const fields = generationFields[resource];
  const strategy = strategyOf({
    isStored: verbs.includes('watch'),
    allowCreateOnUpdate: createdOnUpdate.has(resource),
    allowUnconditionalUpdate: !neverUnconditional.has(resource),
    hasGeneration: fields !== undefined,
    hasStatus,
    returnsDeletedObject: returnedOnDelete.has(resource),
    nameRule: nameRules[resource] ?? 'dnsSubdomain',
    requiresQualifiedFinalizers: !plainFinalizerGroups.has(found.group),
    unownedFields: unownedFields[resource] ?? {},
    ttlSeconds: resource === 'events' ? eventTtlSeconds : undefined,
    changesGeneration: changesOf(resource, fields ?? []),
    ...hooksOf(rulesOf(found), hasStatus),
  });
  return withWorkloadRules(resource, strategy);
}

function changesOf(resource: string, fields: readonly string[]): Strategy['changesGeneration'] {
  return (object, old) => {
    if (fields.some((field) => !sameJson(object[field], old[field]))) return true;
    if (resource === 'endpointslices')
      return !sameJson(object.metadata.labels, old.metadata.labels);
    // k8s: a deployment's annotations are copied to its replica sets, so they count (K45).
    return (
      resource === 'deployments' &&
      !sameJson(object.metadata.annotations ?? {}, old.metadata.annotations ?? {})
    );
  };
}
