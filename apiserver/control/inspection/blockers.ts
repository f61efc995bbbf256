/** Explains what the deletion of an object waits for. */
import { numberAt, objectsAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import type { Blocker } from './contract';
import type { Sample } from './relations';

const OBJECTS_LISTED = 10;

const BUILTIN_FINALIZERS: ReadonlyMap<string, string> = new Map([
  ['foregroundDeletion', 'The garbage collector removes it once no dependent blocks.'],
  ['orphan', 'The garbage collector removes it once the dependents are orphaned.'],
  ['kubernetes', 'The namespace controller removes it once the namespace is empty.'],
  ['customresourcecleanup.apiextensions.k8s.io', 'It is removed once the CRD has no objects.'],
]);

/** `dependents` are those with `blockOwnerDeletion`; `content` is by resource. */
export function blockersOf(
  object: KubernetesObject,
  dependents: Sample,
  content: ReadonlyMap<string, Sample>,
): readonly Blocker[] {
  const blockers: Blocker[] = [];
  const add = (type: Blocker['type'], message: string, sample?: Sample): void => {
    blockers.push({ type, message, objects: sample?.first.slice(0, OBJECTS_LISTED) ?? [] });
  };
  const isNamespace = object.apiVersion === 'v1' && object.kind === 'Namespace';
  const finalizers = [
    ...textsAt(object, 'metadata', 'finalizers'),
    ...(isNamespace ? textsAt(object, 'spec', 'finalizers') : []),
  ];
  for (const name of finalizers) add('finalizer', describeFinalizer(object, name));
  const isTerminating = textAt(object, 'metadata', 'deletionTimestamp') !== '';
  if (dependents.count > 0 && (!isTerminating || finalizers.includes('foregroundDeletion'))) {
    const what = `${dependents.count} ${dependents.count === 1 ? 'dependent' : 'dependents'}`;
    add('dependents', `Foreground deletion waits for ${what} with blockOwnerDeletion.`, dependents);
  }
  const waitsForPods = isNamespace && isTerminating && content.has('pods');
  for (const [resource, sample] of content) {
    // The deletion of the other content begins only once the Pods are gone.
    if (waitsForPods && resource !== 'pods') continue;
    add('content', `Its ${resource} (${sample.count}) must be deleted first.`, sample);
  }
  const seconds = numberAt(object, 'metadata', 'deletionGracePeriodSeconds') ?? 0;
  if (seconds > 0) {
    const remedy = 'Without a kubelet, delete it with --grace-period=0 --force.';
    add(
      'gracePeriod',
      `A kubelet must confirm the deletion (grace period ${seconds} s). ${remedy}`,
    );
  }
  return blockers;
}

/** The field manager that set a finalizer, if `managedFields` name one. */
export function finalizerManager(object: KubernetesObject, name: string): string | undefined {
  const path = ['fieldsV1', 'f:metadata', 'f:finalizers', `v:${JSON.stringify(name)}`];
  const entries = objectsAt(object, 'metadata', 'managedFields');
  const owner = entries.find((entry) => valueAt(entry, ...path) !== undefined);
  return owner && textAt(owner, 'manager');
}

function describeFinalizer(object: KubernetesObject, name: string): string {
  const manager = finalizerManager(object, name);
  const origin = manager === undefined ? 'is set' : `was set by ${manager}`;
  const remedy = BUILTIN_FINALIZERS.get(name) ?? 'Its controller must remove it.';
  return `The finalizer ${name} ${origin}. ${remedy}`;
}
