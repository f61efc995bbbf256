/** The request with which the server's own parts list a resource. */
import { everything } from './selection-predicate';
import type { Freshness, ListRequest, Scope } from './storage';

/** The scope of all objects of a resource. */
export const WHOLE: Scope = { namespace: undefined, name: undefined };

/** Asks for all objects in one page: those of `namespace`, or else of every namespace. */
export function wholeList(freshness: Freshness, namespace?: string): ListRequest {
  const scope = { namespace, name: undefined };
  return { scope, freshness, predicate: everything, limit: 0, continueToken: undefined };
}

/** Like {@link wholeList}, for a reader that is safe without the undecodable values (K81). */
export function decodableList(freshness: Freshness, namespace?: string): ListRequest {
  return { ...wholeList(freshness, namespace), omitsUndecodable: true };
}
