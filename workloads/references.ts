/** References from one object to another. */
import type { ObjectReference, StoredObject } from '../apiserver/controllers';

/** A reference to this revision of the object. */
export function referenceTo({ apiVersion, kind, metadata }: StoredObject): ObjectReference {
  const { namespace, name, uid, resourceVersion } = metadata;
  return { kind, namespace, name, uid, apiVersion, resourceVersion };
}
