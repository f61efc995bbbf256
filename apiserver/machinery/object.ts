/**
 * Kubernetes objects as parsed JSON. The API server treats all kinds alike: what is special about
 * a kind is data (`schema/`, `registry/`), not a class.
 */
import type { JsonObject } from '../../base/encoding/json-value';

export { JsonNumber, type Json, type JsonObject } from '../../base/encoding/json-value';

/** The part of an object that the machinery itself reads and writes (k8s: ObjectMeta). */
export interface ObjectMeta extends JsonObject {
  readonly name?: string;
  readonly generateName?: string;
  readonly namespace?: string;
  readonly uid?: string;
  readonly resourceVersion?: string;
  readonly generation?: number;
  readonly creationTimestamp?: string | null;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly finalizers?: readonly string[];
}

/** An object of any kind. */
export interface KubernetesObject extends JsonObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata: ObjectMeta;
}

/** Group and plural, as messages name a resource: `pods`, `deployments.apps`. */
export interface GroupResource {
  readonly group: string;
  readonly resource: string;
}

export interface GroupVersionResource extends GroupResource {
  readonly version: string;
}

export interface GroupVersionKind {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

/** `pods` or `deployments.apps`. */
export function groupResourceName(resource: GroupResource): string {
  return resource.group === '' ? resource.resource : `${resource.resource}.${resource.group}`;
}

/** Whether the resource is Kubernetes' own events; a custom one may have the same name. */
export function isEventResource({ group, resource }: GroupResource): boolean {
  return resource === 'events' && (group === '' || group === 'events.k8s.io');
}

/** `v1` or `apps/v1`. */
export function apiVersionOf(version: {
  readonly group: string;
  readonly version: string;
}): string {
  return version.group === '' ? version.version : `${version.group}/${version.version}`;
}
