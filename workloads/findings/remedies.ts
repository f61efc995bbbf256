/** What a user can do about a cause. A cause that is not known here is reported without one. */
import type { Pod } from '../../apiserver/controllers';
import { textAt } from '../../apiserver/machinery/fields';
import { RESERVED_POD_SUBNET } from '../node-options';
import { PodRules } from '../rules';
import type { ClusterState } from './cluster-state';
import { listed, type Cause } from './observation';
import { containersIn } from './workloads';

/** The first match applies. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /failed calling webhook/,
    'Run the webhook and name it with --service-address, or pass --skip-simulated-webhooks.',
  ],
  [/serviceaccount ".*" not found/, 'Create the ServiceAccount, or correct serviceAccountName.'],
  [/exceeded quota/, "Raise the ResourceQuota, or lower the Pod's resources."],
  [/failed quota/, 'Set the resources that the ResourceQuota demands, or add a LimitRange.'],
  [
    /violates PodSecurity/,
    "Change the Pod's securityContext, or the namespace's Pod Security label.",
  ],
  [
    /no (Priority|Runtime)Class|RuntimeClass ".*" not found/,
    'Create the class, or remove its name from the Pod.',
  ],
  [
    /is forbidden|denied (the )?request|is invalid/,
    'Change the Pod template, or the policy that rejects it.',
  ],
  [
    /storageclass.* not found/,
    'Create the StorageClass with `provisioner: volumes.keelson.dev`, or use the default class.',
  ],
  [
    /NodePath only supports/,
    "Use ReadWriteOnce: a volume of kind's class is a folder of one Node, whose Pods can share it.",
  ],
  [
    /external provisioner|no volume plugin|no persistent volumes/,
    'Use a class with `provisioner: volumes.keelson.dev`, or create a matching PersistentVolume.',
  ],
  [/persistentvolume(claims?)? ".*" not found/, 'Create it, or correct its name.'],
  [
    /Multi-Attach|ReadWriteOncePod/,
    'Give each Pod its own claim, use ReadWriteMany, or for one replica the strategy Recreate.',
  ],
  [
    /Insufficient \S+\/|OutOf\S+\//,
    "Add the extended resource to a Node's status.capacity and status.allocatable.",
  ],
  [
    /Insufficient|Too many pods|OutOf/,
    "Lower the Pod's requests, or raise --nodes, --node-cpu, --node-memory or --node-pods.",
  ],
  [/anti-affinity|topology spread|free ports/, 'Raise --nodes, or run fewer replicas.'],
  [
    /node affinity\/selector|NodeAffinity/,
    "Label a Node with `kubectl label node`, or correct the Pod's selector.",
  ],
  [/(secret|configmap) ".*" not found/, 'Create it, or run `keelson pod-rule add ignore-missing`.'],
  [/untolerated taint|were unschedulable/, 'Add a toleration, or remove the taint or cordon.'],
  [/InvalidImageName/, 'Correct the image. An unset Helm value often leaves a part of it empty.'],
  [/non-root policy/, 'Set runAsUser to another user than 0, or remove runAsNonRoot.'],
  [/readiness gate/, 'Run the controller that sets the condition, or set it in your test.'],
];

/** A controller's message, with its remedy. */
export function causeFrom(message: string): Cause {
  const text = message
    .replace(/^(\(combined from similar events\): )?(Error creating: )?/, '')
    .replace(/ (no new claims to deallocate, )?preemption: .*/, '');
  return { text, remedy: REMEDIES.find(([pattern]) => pattern.test(text))?.[1] ?? '' };
}

/** Explains output in which a server rejects a Pod for its address in the reserved range. */
export function addressRemedy(output: readonly string[]): string | undefined {
  const rejection = /no pg_hba.conf entry|not allowed to connect|forbidden by rule|client denied/;
  if (!output.some((line) => rejection.test(line) && /\b198\.18\.\d+\.\d/.test(line)))
    return undefined;
  return `Pods are in ${RESERVED_POD_SUBNET} here, and in 10.244.0.0/16 on kind. If the server admits clients by address, add the former or use \`keelson kind\`.`;
}

/** Names the newest rule that can hold up the Pod. */
export function ruleRemedy(pod: Pod, { rules }: ClusterState): string | undefined {
  const isStopping = pod.metadata.deletionTimestamp !== undefined;
  const holdsUp = (action: string): boolean =>
    action === 'manual' || (action !== 'ignore-missing' && isStopping === (action === 'slow-stop'));
  const rule = rules.findLast(
    ({ spec }) => holdsUp(spec.action) && new PodRules([spec]).matches(pod),
  );
  if (rule === undefined) return undefined;
  const { id, spec } = rule;
  return `The Pod rule ${id} (${spec.action}) applies; \`keelson pod-rule remove ${id}\` ends it.`;
}

/** The remedy for missing Secrets and ConfigMaps. */
export function referenceRemedy(
  pod: Pod,
  missing: readonly { readonly kind: string; readonly name: string }[],
  state: ClusterState,
): string {
  const { namespace } = pod.metadata;
  const certificate = state.certificates
    .in(namespace)
    .find((each) =>
      missing.some(
        ({ kind, name }) => kind === 'Secret' && name === textAt(each, 'spec', 'secretName'),
      ),
    );
  if (certificate !== undefined) {
    return `The Certificate ${certificate.metadata.name} is meant to create it. Pass --cert-manager, or else check its status.`;
  }
  const mentioning = state.workloadsIn(namespace).filter(({ object, template, pods }) => {
    if (object.kind !== 'Job' || pods.includes(pod)) return false;
    const inputs = containersIn(template.spec).flatMap(({ command = [], args = [], env = [] }) => [
      ...command,
      ...args,
      ...env.map(({ value = '' }) => value),
    ]);
    return missing.some(({ name }) => inputs.some((text) => text.includes(name)));
  });
  // Helm deletes most hook Jobs, but their Events remain.
  const completed = state.events
    .in(namespace)
    .filter(
      ({ involvedObject, reason }) => involvedObject.kind === 'Job' && reason === 'Completed',
    );
  const jobs =
    mentioning.length > 0
      ? mentioning.map(({ object }) => object.metadata.name)
      : completed.map(({ involvedObject }) => involvedObject.name ?? '');
  const creator = jobs.length === 0 ? 'A Job or an operator' : `A Job (${listed(jobs, 3)})`;
  return (
    `${creator} may be meant to create it, but simulated containers do no work. ` +
    'Create it yourself, or start Pods without it: `keelson pod-rule add ignore-missing`.'
  );
}
