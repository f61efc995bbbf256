/**
 * LIST (K5, K9, K11): from stored bytes, item by item. Plain JSON needs no parsing of the objects.
 */
import type { Eventual } from '../../../base/async/eventual';
import type { ApiResponse } from '../../machinery/api-handler';
import { encodeJson } from '../../machinery/json';
import { failOnBadResourceVersion, type ListOptions } from '../../machinery/list-options';
import { apiVersionOf, isEventResource, type JsonObject } from '../../machinery/object';
import {
  hidesAnnotations,
  partialObjectMetadata,
  tableHead,
  tableRow,
  type TableVersion,
} from '../../machinery/table';
import { metadataJson, withoutKind, type Shard, type StoredList } from '../../storage';
import type { ListDocument } from '../encoding/list-encoders';
import { listResponse } from '../encoding/list-response';
import { ALL_FORMS, checkPartialKind, type Representation } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import { readerOf, type HandlerParts, type ServedResource } from '../served-resource';
import { listSelection, readSelection } from './selection';
import { shardText } from './shard-selector';
import { includeObjectOf, listMetadata } from './show';

/** Responds with the selected objects. */
export async function handleList(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const representation = representationFor(context, ALL_FORMS);
  const read = readSelection(context, resource, parts);
  const { options, selection } = read;
  if (!parts.types.gates.isEnabled('BadListVersionIsBadRequest') && isCached(options, resource)) {
    failOnBadResourceVersion(options.resourceVersion);
  }
  const selected = listSelection(context, read, resource, parts);
  const list = await readerOf(context.request, resource, parts).list({
    ...selection,
    ...selected,
    freshness: context.freshness ?? selected.freshness,
    trace: context.record,
    flow: context.flow,
    signal: context.signal,
  });
  const { shard } = selection.predicate;
  return showList(context, representation, { list, shard, resource, parts });
}

/** Whether Kubernetes 1.32 serves a list at a resourceVersion from its watch cache. */
function isCached(options: ListOptions, { definition }: ServedResource): boolean {
  const { resourceVersionMatch: match, limit, continueToken } = options;
  const isExact = match === 'Exact' || (match === '' && limit > 0);
  return !isExact && continueToken === '' && !isEventResource(definition);
}

/** Responds with a list in the negotiated form. */
export function showList(
  context: ResourceRequestContext,
  representation: Representation,
  answer: {
    readonly list: StoredList;
    readonly shard: Shard | undefined;
    readonly resource: ServedResource;
    readonly parts: HandlerParts;
  },
): Eventual<ApiResponse> {
  const { list, shard, resource, parts } = answer;
  const { form } = representation;
  checkPartialKind(form, 'list');
  const isPlain = form.kind === 'object' && resource.definition.custom === undefined;
  const echoesShard =
    shard !== undefined && (isPlain || parts.types.gates.isEnabled('ShardInfoInAllLists'));
  const metadata = {
    ...listMetadata(list),
    ...(echoesShard && { shardInfo: { selector: shardText(shard) } }),
  };
  switch (form.kind) {
    case 'object':
      return listResponse(context, representation, objectList(list, metadata, resource));
    case 'partial':
      return listResponse(
        context,
        representation,
        metadataList(list, metadata, resource, form.version),
      );
    case 'table': {
      const table = {
        printer: resource.printer,
        // Kubernetes leaves the shard out of a Table.
        metadata: listMetadata(list),
        includeObject: includeObjectOf(context.request.query),
        version: form.version,
        includeColumns: true,
        nowMs: parts.clock.wallMs(),
      };
      return listResponse(context, representation, {
        head: tableHead(table),
        itemsField: 'rows',
        items: list.items,
        itemJson: (item) => [encodeJson(tableRow(table, item))],
      });
    }
  }
}

/** Items leave out kind and apiVersion unless they are custom (K9). */
function objectList(
  list: StoredList,
  metadata: JsonObject,
  { definition }: ServedResource,
): ListDocument {
  const isCustom = definition.custom !== undefined;
  return {
    head: {
      kind: definition.listKind,
      apiVersion: apiVersionOf(definition),
      metadata: { ...(isCustom ? { continue: '' } : {}), ...metadata },
    },
    itemsField: 'items',
    items: list.items,
    itemPrefix: isCustom ? '' : '{',
    itemJson: isCustom ? ({ json }) => [json] : withoutKind,
  };
}

const CLOSING_BRACE = encodeJson({}).subarray(1);

/** The metadata is cut from the stored bytes, unless the kind has annotations to hide. */
function metadataList(
  list: StoredList,
  metadata: JsonObject,
  { definition }: ServedResource,
  version: TableVersion,
): ListDocument {
  const apiVersion = `meta.k8s.io/${version}`;
  const head = { kind: 'PartialObjectMetadataList', apiVersion, metadata };
  const document = { head, itemsField: 'items', items: list.items } as const;
  if (hidesAnnotations({ apiVersion: apiVersionOf(definition), kind: definition.kind })) {
    return {
      ...document,
      itemJson: ({ object }) => [encodeJson(partialObjectMetadata(object, version))],
    };
  }
  return {
    ...document,
    itemPrefix: `{"kind":"PartialObjectMetadata","apiVersion":"${apiVersion}","metadata":`,
    itemJson: (item) => [...metadataJson(item), CLOSING_BRACE],
    metadataJson,
  };
}
