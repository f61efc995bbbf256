/** Converts the path and query of a list, watch or deletecollection to a scope and a predicate. */
import { checkFieldsSelectable, parseFieldTerms } from '../../machinery/field-selector';
import { parseLabelSelector } from '../../machinery/label-selector';
import {
  checkedListOptions,
  parseListOptions,
  selectList,
  type ListOptions,
  type ListSelection,
} from '../../machinery/list-options';
import { pathSegmentProblems } from '../../machinery/name-validation';
import { isEventResource } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import {
  decodeContinueToken,
  everything,
  narrowedScope,
  pointPath,
  selectionPredicate,
  type Scope,
  type SelectionPredicate,
} from '../../storage';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts, ServedResource } from '../served-resource';
import { requestedShard } from './shard-selector';

/** The range of objects to read, and the filter to apply to them. */
export interface Selection {
  readonly scope: Scope;
  readonly predicate: SelectionPredicate;
  readonly omitsUndecodable: boolean;
}

/** The checked options of a request, and what they select. */
export interface ReadSelection {
  readonly options: ListOptions;
  readonly selection: Selection;
}

/**
 * Reads and validates the options, in Kubernetes' order, which decides between two faults. A name
 * in a `/watch/` path selects one object (K26).
 */
export function readSelection(
  context: ResourceRequestContext,
  { definition, selectable }: ServedResource,
  { types: { gates }, isOwn }: HandlerParts,
): ReadSelection {
  const { info, request } = context;
  const sent = parseListOptions(request.query);
  const isOlder = !gates.isEnabled('RevisedLabelSelectors');
  const labels = parseLabelSelector(sent.labelSelector, { isOlder });
  const fields = parseFieldTerms(sent.fieldSelector);
  const options = checkedListOptions(sent, { isWatchListEnabled: gates.isEnabled('WatchList') });
  checkFieldsSelectable(fields, selectable, definition.builtin?.unknownFieldText);
  const shard = requestedShard(request.query, gates);
  const isEverything = labels.length === 0 && fields.length === 0 && shard === undefined;
  const predicate = isEverything
    ? everything
    : selectionPredicate({ labels, fields, shard, selectable });
  if (info.isNamed && fields.length > 0 && predicate.name !== info.name) {
    throw badRequest("fieldSelector metadata.name doesn't match requested name");
  }
  // A later page is never a point read, or its token would have no range to refer to.
  const isLaterPage = info.verb !== 'watch' && options.continueToken !== '';
  const wanted = info.isNamed ? info.name : isLaterPage ? undefined : predicate.name;
  // A name that cannot be part of a key is left to the predicate, which then matches nothing.
  const name = wanted && pathSegmentProblems(wanted).length === 0 ? wanted : undefined;
  const namespace = definition.isNamespaced && info.namespace !== '' ? info.namespace : undefined;
  const scope = { namespace, name };
  // A name and a namespace in the selector make a point read, like those in the path.
  const isNarrowed = definition.isNamespaced && name !== undefined;
  return {
    options,
    selection: {
      scope: isNarrowed ? narrowedScope(scope, predicate) : scope,
      predicate,
      omitsUndecodable: request.query.has('decodable') && isOwn(request),
    },
  };
}

/** What a list, or the list of a deletecollection, asks of storage. */
export function listSelection(
  { info }: ResourceRequestContext,
  { options, selection }: ReadSelection,
  { definition }: ServedResource,
  { types: { gates } }: HandlerParts,
): ListSelection {
  // Kubernetes reads one name at the present. A deletecollection would then delete an object that
  // is newer than its resourceVersion.
  const isPoint =
    info.verb !== 'deletecollection' &&
    pointPath(selection.scope, definition.isNamespaced) !== undefined;
  // A bad token is reported before a resourceVersion that does not go with it.
  if (options.continueToken !== '') decodeContinueToken(options.continueToken);
  const cached = gates.isEnabled('ContinueFromCache') ? 'all' : 'first';
  return selectList(options, {
    isPoint,
    cachedPages: isEventResource(definition) ? 'none' : cached,
  });
}
