/** The deprecated annotations for seccomp and AppArmor profiles, and the fields they stand for. */
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import { objectAt, textAt, valueAt } from '../../../../machinery/fields';
import { isJsonObject, sameJson } from '../../../../machinery/json';
import type { Json, JsonObject } from '../../../../machinery/object';
import { collect, fieldAt, type FieldErrors } from '../../validation/check';
import { descendingPath } from '../../validation/formats';
import { containerNames, containersOf, type LocatedContainer } from './container-lists';
import { isWindows } from './spec/operating-system';
import { appArmorProfile } from './spec/security';

/** The key of a container's AppArmor annotation, up to the container's name. */
export const APP_ARMOR_PREFIX = 'container.apparmor.security.beta.kubernetes.io/';
const SECCOMP_PREFIX = 'container.seccomp.security.alpha.kubernetes.io/';
const SECCOMP_OF_POD = 'seccomp.security.alpha.kubernetes.io/pod';
const LOCALHOST = 'localhost/';

function profileOf(annotation: string): JsonObject | undefined {
  if (annotation === 'unconfined') return { type: 'Unconfined' };
  if (annotation === 'runtime/default') return { type: 'RuntimeDefault' };
  if (!annotation.startsWith(LOCALHOST)) return undefined;
  return { localhostProfile: annotation.slice(LOCALHOST.length), type: 'Localhost' };
}

/** The annotations that stand for the AppArmor fields of a spec. */
export function appArmorAnnotations(spec: JsonObject): Readonly<Record<string, string>> {
  const entries = containersOf(spec).flatMap(({ container }) => {
    const [own, ofPod] = [container, spec].map((one) =>
      valueAt(one, 'securityContext', 'appArmorProfile'),
    );
    const profile = own ?? ofPod;
    const name = valueAt(profile, 'localhostProfile');
    const annotation = [
      'unconfined',
      'runtime/default',
      ...(name === undefined ? [] : [LOCALHOST + textAt(name)]),
    ].find((found) => textAt(profileOf(found), 'type') === textAt(profile, 'type'));
    return annotation === undefined
      ? []
      : [[APP_ARMOR_PREFIX + textAt(container, 'name'), annotation] as const];
  });
  return Object.fromEntries(entries);
}

function seccompProfileOf(annotation: string): JsonObject | undefined {
  return profileOf(annotation === 'docker/default' ? 'runtime/default' : annotation);
}

/** Errors of the profile annotations of a pod or template, which are at `at`. */
export function profileAnnotationErrors(pod: JsonObject, at: string): FieldErrors {
  const annotations = objectAt(pod, 'metadata', 'annotations');
  const names = new Set(containerNames(pod['spec']));
  return collect(Object.keys(annotations), (key) => {
    const value = textAt(annotations, key);
    if (key === SECCOMP_OF_POD || key.startsWith(SECCOMP_PREFIX)) {
      const profile = seccompProfileOf(value);
      return profile === undefined
        ? [invalidField(`${at}.${key}`, value, 'must be a valid seccomp profile')]
        : descendingPath(profile['localhostProfile'], `${at}.${key}`);
    }
    if (!key.startsWith(APP_ARMOR_PREFIX)) return [];
    const name = key.slice(APP_ARMOR_PREFIX.length);
    const path = `${at}[${key}]`;
    const errors = names.has(name) ? [] : [invalidField(path, name, 'container not found')];
    if (value === '' || profileOf(value) !== undefined) return errors;
    const detail = `invalid AppArmor profile name: ${JSON.stringify(value)}`;
    return [...errors, invalidField(path, value, detail)];
  });
}

/** A profile annotation, with the field of the pod or container that it is about. */
interface AnnotatedProfile {
  readonly kind: 'seccomp' | 'appArmor';
  readonly key: string;
  readonly annotated: JsonObject | undefined;
  readonly field: Json | undefined;
  readonly path: string;
}

function annotatedProfiles(pod: JsonObject, specAt = 'spec'): readonly AnnotatedProfile[] {
  const annotations = valueAt(pod, 'metadata', 'annotations');
  if (!isJsonObject(annotations)) return [];
  const found: AnnotatedProfile[] = [];
  const add = (kind: AnnotatedProfile['kind'], key: string, owner: LocatedContainer): void => {
    const value = annotations[key];
    if (typeof value !== 'string') return;
    found.push({
      kind,
      key,
      annotated: kind === 'seccomp' ? seccompProfileOf(value) : profileOf(value),
      field: valueAt(owner.container, 'securityContext', `${kind}Profile`),
      path: `${owner.path}.securityContext.${kind}Profile`,
    });
  };
  add('seccomp', SECCOMP_OF_POD, { container: objectAt(pod, 'spec'), path: specAt });
  for (const owner of containersOf(pod['spec'], specAt)) {
    const name = textAt(owner.container, 'name');
    add('seccomp', SECCOMP_PREFIX + name, owner);
    add('appArmor', APP_ARMOR_PREFIX + name, owner);
  }
  return found;
}

const podAppArmor = (pod: JsonObject): Json | undefined =>
  valueAt(pod, 'spec', 'securityContext', 'appArmorProfile');

/** Where a profile is given in both ways, they must agree. */
export function profileMismatchErrors(pod: JsonObject, specAt: string): FieldErrors {
  return collect(annotatedProfiles(pod, specAt), ({ kind, annotated, field, path }) => {
    if (kind === 'appArmor' && isWindows(pod['spec'])) return [];
    const profile = field ?? (kind === 'appArmor' ? podAppArmor(pod) : undefined);
    const type = textAt(profile, 'type');
    if (!['Localhost', 'RuntimeDefault', 'Unconfined'].includes(type)) return [];
    const detail = (what: string): string =>
      `${kind.toLowerCase()} ${what} in annotation and field must match`;
    if (type !== annotated?.['type']) return [forbiddenField(`${path}.type`, detail('type'))];
    if (type !== 'Localhost' || sameJson(profile, annotated)) return [];
    return [forbiddenField(`${path}.localhostProfile`, detail('profile'))];
  });
}

/** Warns of seccomp annotations without a field; `at` is the path of the pod or template. */
export function seccompWarnings(pod: JsonObject, at: string): readonly string[] {
  const notice = 'non-functional in v1.27+; use the "seccompProfile" field instead';
  return annotatedProfiles(pod)
    .filter(({ kind, field }) => kind === 'seccomp' && field === undefined)
    .map(({ key }) => `${fieldAt(at, 'metadata')}.annotations[${key}]: ${notice}`);
}

/** Warns of AppArmor annotations that no field repeats. */
export function appArmorWarnings(pod: JsonObject, at: string): readonly string[] {
  const notice = 'deprecated since v1.30; use the "appArmorProfile" field instead';
  return annotatedProfiles(pod)
    .filter(({ kind, field }) => kind === 'appArmor' && field === undefined)
    .filter(({ annotated }) => annotated === undefined || !sameJson(annotated, podAppArmor(pod)))
    .map(({ key }) => `${fieldAt(at, 'metadata')}.annotations[${key}]: ${notice}`);
}

/** The valid profile that a container is annotated with, unless it is the pod's anyway. */
export function annotatedAppArmor(pod: JsonObject, container: JsonObject): JsonObject | undefined {
  const key = APP_ARMOR_PREFIX + textAt(container, 'name');
  const profile = profileOf(textAt(pod, 'metadata', 'annotations', key));
  const isValid = appArmorProfile(profile, '').length === 0;
  return isValid && !sameJson(profile, podAppArmor(pod)) ? profile : undefined;
}
