/**
 * Reconciles the default roles and bindings (K73). Permissions that a newer version grants are
 * added to existing objects, and users' additions are kept. An object whose `autoupdate` annotation
 * is `false` is left alone.
 */
import { isJsonObject } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import { missingRules } from './escalation';
import { objectAt, objectsAt } from '../machinery/fields';
import { bindingOf, rulesOf, type Binding, type Subject } from './rbac-rules';

const AUTOUPDATE = 'rbac.authorization.kubernetes.io/autoupdate';

/** A write that moves an object towards its default. */
export interface Change {
  /** A binding's roleRef is immutable, so it is deleted and must then be reconciled again. */
  readonly method: 'POST' | 'PUT' | 'DELETE';
  readonly object: KubernetesObject;
}

/** The write that an object needs; undefined if it already grants all that its default does. */
export function changeFor(
  existing: KubernetesObject | undefined,
  wanted: KubernetesObject,
): Change | undefined {
  if (existing === undefined) return { method: 'POST', object: wanted };
  if (existing.metadata.annotations?.[AUTOUPDATE] === 'false') return undefined;
  const isBinding = wanted['roleRef'] !== undefined;
  if (isBinding && !isSameRole(bindingOf(existing), bindingOf(wanted))) {
    return { method: 'DELETE', object: existing };
  }
  const changed = {
    ...(isBinding ? missingSubjects(existing, wanted) : missingRights(existing, wanted)),
    ...missingMetadata(existing, wanted),
  };
  if (Object.keys(changed).length === 0) return undefined;
  return { method: 'PUT', object: { ...existing, ...changed } };
}

function isSameRole({ roleRef: a }: Binding, { roleRef: b }: Binding): boolean {
  return a.kind === b.kind && a.name === b.name;
}

function missingSubjects(
  existing: KubernetesObject,
  wanted: KubernetesObject,
): Partial<KubernetesObject> {
  const held = bindingOf(existing).subjects;
  const isHeld = (subject: Subject): boolean =>
    held.some(
      ({ kind, name, namespace }) =>
        kind === subject.kind && name === subject.name && namespace === subject.namespace,
    );
  const subjects = bindingOf(wanted).subjects;
  const missing = objectsAt(wanted, 'subjects').filter((_subject, at) => {
    const subject = subjects[at];
    return subject !== undefined && !isHeld(subject);
  });
  if (missing.length === 0) return {};
  return { subjects: [...objectsAt(existing, 'subjects'), ...missing] };
}

/** A controller fills an aggregated role's rules, so only its aggregationRule is checked. */
function missingRights(
  existing: KubernetesObject,
  wanted: KubernetesObject,
): Partial<KubernetesObject> {
  const { aggregationRule } = wanted;
  if (aggregationRule !== undefined) {
    return isJsonObject(existing['aggregationRule']) ? {} : { aggregationRule };
  }
  const held = rulesOf(existing['rules']);
  const missing = objectsAt(wanted, 'rules').filter(
    (rule) => missingRules(held, rulesOf([rule])).length > 0,
  );
  return missing.length === 0 ? {} : { rules: [...objectsAt(existing, 'rules'), ...missing] };
}

function missingMetadata(
  { metadata }: KubernetesObject,
  wanted: KubernetesObject,
): Partial<KubernetesObject> {
  const isComplete = (['labels', 'annotations'] as const).every((field) =>
    Object.keys(objectAt(wanted.metadata, field)).every((key) => key in objectAt(metadata, field)),
  );
  if (isComplete) return {};
  const labels = { ...wanted.metadata.labels, ...metadata.labels };
  const annotations = { ...wanted.metadata.annotations, ...metadata.annotations };
  return { metadata: { ...metadata, labels, annotations } };
}
