/** Converts the path and query of a list, watch or deletecollection to a scope and a predicate. */
import {
  checkedListOptions,
  parseListOptions,
  type ListOptions,
} from '../../machinery/list-options';
import { pathSegmentProblems } from '../../machinery/name-validation';
import { badRequest } from '../../machinery/status';
import { parseSelection, type Scope, type SelectionPredicate } from '../../storage';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts, ServedResource } from '../served-resource';

/** The range of objects to read, and the filter to apply to them. */
export interface Selection {
  readonly scope: Scope;
  readonly predicate: SelectionPredicate;
}

/** Reads and validates the options. A name in a `/watch/` path selects one object (K26). */
export function readSelection(
  { info, request }: ResourceRequestContext,
  { definition, selectable }: ServedResource,
  { types }: HandlerParts,
): { readonly options: ListOptions; readonly selection: Selection } {
  const sent = parseListOptions(request.query);
  const predicate = parseSelection(sent, selectable);
  const options = checkedListOptions(sent, {
    isWatchListEnabled: types.gates.isEnabled('WatchList'),
  });
  if (info.isNamed && predicate.fields.length > 0 && predicate.name !== info.name) {
    throw badRequest("fieldSelector metadata.name doesn't match requested name");
  }
  const wanted = info.isNamed ? info.name : predicate.name;
  // A name that cannot be part of a key is left to the predicate, which then matches nothing.
  const name = wanted && pathSegmentProblems(wanted).length === 0 ? wanted : undefined;
  const namespace = definition.isNamespaced && info.namespace !== '' ? info.namespace : undefined;
  return { options, selection: { scope: { namespace, name }, predicate } };
}
