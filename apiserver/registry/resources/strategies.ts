/**
 * What is special about each built-in resource, as tables (K43 to K48, K80, K93); defaults are in
 * `defaults/`. Facts of k8s pkg/registry/…/strategy.go.
 */
import { definitionWarnings } from '../../crd/schema';
import { withoutFields } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { NameRule } from '../../machinery/name-validation';
import type { KubernetesObject } from '../../machinery/object';
import type { BuiltinResource } from '../../schema';
import { NAMESPACE_NAME_LABEL } from '../before-create';
import { withMetadata } from '../object-meta';
import { strategyOf, type Strategy } from '../strategy';
import { approval, signing } from './access/certificate-status';
import { defaultsOf } from './defaults';
import { newStatusOf } from './new-status';
import { mergeStringData, preparedNew, preparedUpdates } from './prepare';
import { validationOf } from './validation';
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
  // The core's is `v1.`: version and group, whatever that is.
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

/** What only one resource has. */
const particulars: Readonly<Record<string, Partial<Strategy>>> = {
  certificatesigningrequests: { ...signing, parts: { approval } },
  customresourcedefinitions: { warnings: definitionWarnings },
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
    ttlSeconds: resource === 'events' ? eventTtlSeconds : undefined,
    applyDefaults: completed(found),
    changesGeneration: changesOf(resource, fields ?? []),
    ...validationOf(resource),
    ...preparationOf(resource, hasStatus),
    ...particulars[resource],
  });
  return withWorkloadRules(resource, strategy);
}

/** Defaults, and what else must be in its final form before anybody owns it (K54). */
function completed(found: BuiltinResource): Strategy['applyDefaults'] {
  const applyDefaults = defaultsOf(found);
  if (found.resource === 'secrets') return (secret) => mergeStringData(applyDefaults(secret));
  if (found.resource === 'namespaces')
    return (namespace) => withNameLabel(applyDefaults(namespace));
  return applyDefaults;
}

function withNameLabel(namespace: KubernetesObject): KubernetesObject {
  const { name = '', labels } = namespace.metadata;
  if (name === '') return namespace;
  return withMetadata(namespace, { labels: { ...labels, [NAMESPACE_NAME_LABEL]: name } });
}

function changesOf(resource: string, fields: readonly string[]): Strategy['changesGeneration'] {
  return (object, old) => {
    if (fields.some((field) => !sameJson(object[field], old[field]))) return true;
    // k8s: a deployment's annotations are copied to its replica sets, so they count (K45).
    return (
      resource === 'deployments' &&
      !sameJson(object.metadata.annotations ?? {}, old.metadata.annotations ?? {})
    );
  };
}

type Preparation = Pick<
  Strategy,
  'prepareForCreate' | 'prepareForUpdate' | 'prepareForStatusUpdate'
>;

/** The status is written through its subresource alone, everything else never through it (K46). */
function preparationOf(resource: string, hasStatus: boolean): Preparation {
  const newStatus = newStatusOf(resource);
  const prepareNew = preparedNew[resource] ?? ((object) => object);
  const prepareUpdate = preparedUpdates[resource] ?? ((object) => object);
  return {
    prepareForCreate: (object, context) =>
      prepareNew(hasStatus ? { ...object, status: newStatus(object) } : object, context),
    prepareForUpdate: (object, old, context) =>
      prepareUpdate(hasStatus ? replaceStatus(object, old['status']) : object, old, context),
    prepareForStatusUpdate: (object, old) => ({
      ...replaceStatus(old, object['status']),
      metadata: object.metadata,
    }),
  };
}

function replaceStatus(
  object: KubernetesObject,
  status: KubernetesObject['status'],
): KubernetesObject {
  if (status !== undefined) return { ...object, status };
  return { ...withoutFields(object, 'status'), metadata: object.metadata };
}
