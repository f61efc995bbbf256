/** The keys of listers and queues: `namespace/name`, or `name` for a cluster-scoped object. */

/** Anything that names an object. */
export interface Ref {
  readonly metadata: {
    readonly name?: string | undefined;
    readonly namespace?: string | undefined;
    readonly uid?: string | undefined;
  };
}

export function keyOf({ metadata }: Ref): string {
  return keyIn(metadata.namespace, metadata.name ?? '');
}

export function keyIn(namespace: string | undefined, name: string): string {
  return namespace === undefined || namespace === '' ? name : `${namespace}/${name}`;
}

/** The parts of a key. The namespace of a cluster-scoped object is empty. */
export function splitKey(key: string): { readonly namespace: string; readonly name: string } {
  const slash = key.indexOf('/');
  return { namespace: key.slice(0, Math.max(slash, 0)), name: key.slice(slash + 1) };
}
