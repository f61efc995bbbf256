/** The ways to name objects in a call. */

/** An object of any kind. Pass your own type to a method to have its fields checked. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- tests reach into any field
export type AnyObject = Record<string, any>;

/** The objects of a resource; those of all namespaces by default. */
export interface CollectionTarget {
  /** `configmaps`, `deployments.apps`, `Widget`. */
  readonly resource: string;
  readonly namespace?: string;
  readonly labelSelector?: string;
}

/** One object. Its namespace, if it needs one, is `default` by default. */
export interface ObjectTarget extends CollectionTarget {
  readonly name: string;
}

/** A Kubernetes object that stands for itself. The fields are optional in clients' own types. */
export interface NamedObject {
  readonly apiVersion?: string | undefined;
  readonly kind?: string | undefined;
  readonly metadata?:
    { readonly name?: string | undefined; readonly namespace?: string | undefined } | undefined;
}

/** A target, with the version to use if it came from an object. */
export interface VersionedTarget extends CollectionTarget {
  readonly name?: string;
  readonly apiVersion?: string;
}

/** Whether a value is meant as an object rather than as a target. */
export function isNamedObject(value: unknown): value is NamedObject {
  return typeof value === 'object' && value !== null && 'metadata' in value;
}

/** Throws a `TypeError` if the object lacks its kind or apiVersion. The name may be empty. */
export function targetOf(
  caller: string,
  { apiVersion, kind, metadata }: NamedObject,
): ObjectTarget & { readonly apiVersion: string } {
  if (typeof apiVersion !== 'string' || typeof kind !== 'string') {
    throw new TypeError(`${caller}: the object needs an apiVersion and a kind`);
  }
  const { name = '', namespace = '' } = metadata ?? {};
  const resource = [kind, ...apiVersion.split('/').slice(0, -1)].join('.');
  return { resource, apiVersion, name, ...(namespace !== '' && { namespace }) };
}
