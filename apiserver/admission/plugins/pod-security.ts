/**
 * Enforces the Pod Security Standard that a namespace's labels name, or else the configured one
 * (K74). A violating pod is rejected, and a workload that would create such pods gets a warning.
 * k8s: PodSecurity.
 */
import { AT_ONCE, type Scheduler, type Work } from '../../../base/async/scheduler';
import type { FeatureGates, KubernetesVersion } from '../../features';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import { groupResourceName, type JsonObject, type KubernetesObject } from '../../machinery/object';
import { forbidden, invalid } from '../../machinery/status';
import type { Storage, StoredObject } from '../../storage';
import {
  ignoredLabelsText,
  isStricter,
  policyOf,
  reasonsText,
  standardName,
  UNCONFIGURED,
  violationsOf,
  violationsText,
  type CheckedPod,
  type PodSecurityConfiguration,
  type Standard,
} from '../pod-security';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find, listAll } from './lookup';

/** Where the template of a workload's pods is. */
const TEMPLATES: ReadonlyMap<string, readonly string[]> = new Map([
  ['pods', []],
  ['podtemplates', ['template']],
  ['replicationcontrollers', ['spec', 'template']],
  ['replicasets.apps', ['spec', 'template']],
  ['deployments.apps', ['spec', 'template']],
  ['statefulsets.apps', ['spec', 'template']],
  ['daemonsets.apps', ['spec', 'template']],
  ['jobs.batch', ['spec', 'template']],
  ['cronjobs.batch', ['spec', 'jobTemplate', 'spec', 'template']],
]);

/** The pod subresources whose writes are checked; '' is the pod itself. */
const POD_PARTS: ReadonlySet<string> = new Set(['', 'ephemeralcontainers', 'resize']);

const ENFORCE_POLICY = 'pod-security.kubernetes.io/enforce-policy';
const EXEMPT = 'pod-security.kubernetes.io/exempt';

/** k8s: at most this many pods are checked when a namespace gets a stricter standard. */
const PODS_MAX = 3_000;

export interface PodSecurityParts {
  readonly namespaces: Pick<Storage, 'get'>;
  readonly pods: Pick<Storage, 'list'>;
  readonly gates: FeatureGates;
  readonly scheduler?: Scheduler | undefined;
}

export class PodSecurity implements AdmissionPlugin {
  readonly name = 'PodSecurity';
  readonly resources = ['namespaces', ...TEMPLATES.keys()];
  readonly #parts: PodSecurityParts;
  readonly #configuration: PodSecurityConfiguration;

  constructor(parts: PodSecurityParts, configuration = UNCONFIGURED) {
    this.#parts = parts;
    this.#configuration = configuration;
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { object, resource, subresource } = attributes;
    if (object === undefined) return;
    const name = groupResourceName(resource);
    if (name === 'namespaces' && subresource === '') {
      await this.#checkNamespace(attributes, object);
      return;
    }
    const template = TEMPLATES.get(name);
    if (template === undefined) return;
    if (name === 'pods' ? !POD_PARTS.has(subresource) : subresource !== '') return;
    const { namespace, oldObject, user } = attributes;
    const { defaults, exemptions } = this.#configuration;
    if (exemptions.namespaces.has(namespace) || exemptions.usernames.has(user.name)) {
      attributes.annotate(EXEMPT, exemptions.namespaces.has(namespace) ? 'namespace' : 'user');
      return;
    }
    const labels = (await find(this.#parts.namespaces, namespace))?.metadata.labels;
    const { policy } = policyOf(labels, defaults);
    const modes = [policy.warn, policy.audit, ...(name === 'pods' ? [policy.enforce] : [])];
    if (modes.every(({ level }) => level === 'privileged')) {
      if (name === 'pods') attributes.annotate(ENFORCE_POLICY, 'privileged:latest');
      return;
    }
    if (name === 'pods' && oldObject !== undefined && !isOther(object, oldObject)) return;
    const pod = checkedPod(objectAt(object, ...template));
    if (isExempt(pod, this.#configuration)) {
      attributes.annotate(EXEMPT, 'runtimeClass');
      return;
    }
    const server = this.#parts.gates.kubernetesVersion;
    const told = (standard: Standard): string | undefined => {
      const violations = violationsOf(standard, pod, server);
      if (violations.length === 0) return undefined;
      const which = JSON.stringify(standardName(standard));
      return `would violate PodSecurity ${which}: ${violationsText(violations)}`;
    };
    const note = told(policy.audit);
    if (note !== undefined)
      attributes.annotate('pod-security.kubernetes.io/audit-violations', note);
    if (name === 'pods') enforce(attributes, policy.enforce, pod, server);
    const warning = told(policy.warn);
    if (warning !== undefined) attributes.warn(warning);
  }

  /** Validates the labels. Existing pods that violate the new standard stay, but cause warnings. */
  async #checkNamespace(
    attributes: AdmissionAttributes,
    namespace: KubernetesObject,
  ): Promise<void> {
    const { kind, name, oldObject } = attributes;
    const { defaults, exemptions } = this.#configuration;
    const { policy, errors } = policyOf(namespace.metadata.labels, defaults);
    const old = policyOf(oldObject?.metadata.labels, defaults);
    const isNew = JSON.stringify(errors) !== JSON.stringify(old.errors);
    if (errors.length > 0 && isNew)
      throw invalid(
        kind,
        name,
        errors.map((each) => ({ ...each })),
      );
    const now = policy.enforce;
    const before = old.policy.enforce;
    const isOtherVersion = now.level !== 'privileged' && now.version !== before.version;
    if (oldObject !== undefined && !isStricter(now, before) && !isOtherVersion) return;
    if (exemptions.namespaces.has(name)) {
      const ignored = ignoredLabelsText(namespace.metadata.labels, defaults);
      if (ignored === undefined) return;
      const subject = `namespace ${JSON.stringify(name)} is exempt from Pod Security`;
      attributes.warn(`${subject}, and the policy (${ignored}) will be ignored`);
      return;
    }
    if (oldObject === undefined) return;
    const { items } = await listAll(this.#parts.pods, name);
    const server = this.#parts.gates.kubernetesVersion;
    const flow = this.#parts.scheduler?.background(this.name) ?? AT_ONCE;
    const work = warningsAbout(items, now, name, server, this.#configuration);
    for (const warning of await flow.run(work)) attributes.warn(warning);
  }
}

function isExempt({ spec }: CheckedPod, { exemptions }: PodSecurityConfiguration): boolean {
  return exemptions.runtimeClasses.has(textAt(spec, 'runtimeClassName'));
}

function enforce(
  attributes: AdmissionAttributes,
  standard: Standard,
  pod: CheckedPod,
  server: KubernetesVersion,
): void {
  const { resource, name } = attributes;
  const which = standardName(standard);
  attributes.annotate(ENFORCE_POLICY, which);
  const violations = violationsOf(standard, pod, server);
  if (violations.length === 0) return;
  const why = `violates PodSecurity ${JSON.stringify(which)}: ${violationsText(violations)}`;
  throw forbidden(resource, name, why);
}

function checkedPod(pod: JsonObject): CheckedPod {
  const annotations = objectAt(pod, 'metadata', 'annotations') as CheckedPod['annotations'];
  return { annotations, spec: objectAt(pod, 'spec') };
}

/** Whether an update changes a pod's images or its set of containers. */
function isOther(pod: KubernetesObject, old: KubernetesObject): boolean {
  const images = (each: KubernetesObject): string =>
    ['initContainers', 'containers', 'ephemeralContainers']
      .flatMap((kind) => objectsAt(each, 'spec', kind))
      .map((container) => `${textAt(container, 'name')} ${textAt(container, 'image')}`)
      .join('\n');
  return images(pod) !== images(old);
}

/** One warning for all pods that break a standard in the same way, with the first one's name. */
function* warningsAbout(
  pods: readonly StoredObject[],
  standard: Standard,
  namespace: string,
  server: KubernetesVersion,
  configuration: PodSecurityConfiguration,
): Work<readonly string[]> {
  const byReason = new Map<string, { readonly first: string; readonly others: number }>();
  for (const { object: pod } of pods.slice(0, PODS_MAX)) {
    yield;
    if (isExempt(checkedPod(pod), configuration)) continue;
    const reasons = reasonsText(violationsOf(standard, checkedPod(pod), server));
    if (reasons === '') continue;
    const { first = pod.metadata.name ?? '', others = -1 } = byReason.get(reasons) ?? {};
    byReason.set(reasons, { first, others: others + 1 });
  }
  const which = `PodSecurity enforce level`;
  const told = [...byReason].map(([reasons, { first, others }]) => {
    const more = `${String(others)} other ${others === 1 ? 'pod' : 'pods'}`;
    return `${first}${others === 0 ? '' : ` (and ${more})`}: ${reasons}`;
  });
  const most = String(PODS_MAX);
  const all = String(pods.length);
  return [
    ...(pods.length > PODS_MAX
      ? [`new ${which} only checked against the first ${most} of ${all} existing pods`]
      : []),
    ...(told.length > 0
      ? [
          `existing pods in namespace ${JSON.stringify(namespace)} violate the new ${which} ` +
            JSON.stringify(standardName(standard)),
        ]
      : []),
    ...told.sort(),
  ];
}
