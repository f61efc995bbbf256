/** The revision in the Status of a write, up to which a client's cache must get to see it. */
import type { StoredObject } from '../../storage';
import type { HandlerParts } from '../served-resource';

/** The Status's metadata. */
export function revisionShown(
  { types }: HandlerParts,
  { resourceVersion }: StoredObject,
): { readonly resourceVersion?: string } {
  return types.gates.isEnabled('RevisionInSuccess') ? { resourceVersion } : {};
}
