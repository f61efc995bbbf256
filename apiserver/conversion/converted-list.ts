/** Lists in a served version. */
import { AT_ONCE, type Work } from '../../base/async/scheduler';
import {
  continueAfter,
  everything,
  revisionOf,
  scopePrefix,
  type ListRequest,
  type SelectionPredicate,
  type Storage,
  type StoredList,
  type StoredObject,
} from '../storage';
import { sourceOf, type Source, type VersionReader } from './version-reader';

/** The least number of objects read at a time to fill a page of selected ones. */
const SCAN_PAGE_SIZE = 500;

/** Whether a selector looks at something that a webhook may change, so storage cannot apply it. */
export function selectsAfterConversion(
  { conversion }: VersionReader,
  { labels, fields }: SelectionPredicate,
): boolean {
  if (conversion.webhook === undefined) return false;
  return labels.length > 0 || fields.some(({ field }) => !field.startsWith('metadata.'));
}

/** Lists, converts and selects. */
export async function convertedList(
  storage: Storage,
  reader: VersionReader,
  request: ListRequest,
): Promise<StoredList> {
  const { predicate, limit, scope, signal, flow = AT_ONCE } = request;
  if (!selectsAfterConversion(reader, predicate)) return readPage(storage, reader, request);
  const pageSize = limit === 0 ? 0 : Math.max(limit, SCAN_PAGE_SIZE);
  let scan = { ...request, predicate: everything, limit: pageSize };
  const items: StoredObject[] = [];
  for (;;) {
    const page = await readPage(storage, reader, scan);
    const { resourceVersion, continueToken } = page;
    const list = { resourceVersion, items, continueToken, remainingItemCount: undefined };
    const last = await flow.run(select(page, items, { reader, request }), signal);
    if (last !== undefined) {
      if (last === page.items.at(-1)) return list;
      const token = continueAfter(revisionOf(resourceVersion), last.path, scopePrefix(scope));
      return { ...list, continueToken: token };
    }
    if (continueToken === undefined) return list;
    scan = { ...scan, continueToken };
  }
}

/** Adds the selected objects of a page to `items`. Returns the one that reaches the limit. */
function* select(
  page: StoredList,
  items: StoredObject[],
  { reader, request }: { readonly reader: VersionReader; readonly request: ListRequest },
): Work<StoredObject | undefined> {
  for (const item of page.items) {
    yield;
    if (!reader.matches(item, request.predicate)) continue;
    if (items.push(item) === request.limit && !ignoresLimit(request)) return item;
  }
  return undefined;
}

/** A list at resourceVersion 0 is never paged (K5). */
function ignoresLimit({ freshness, continueToken }: ListRequest): boolean {
  return freshness.kind === 'any' && continueToken === undefined;
}

async function readPage(
  storage: Storage,
  reader: VersionReader,
  request: ListRequest,
): Promise<StoredList> {
  const page = await storage.list(request);
  if (reader.conversion.isIdle?.() === true) return page;
  return { ...page, items: await reader.readAll(sourcesOf(page), request.signal, request.flow) };
}

function* sourcesOf({ items }: StoredList): Generator<Source> {
  for (const item of items) yield sourceOf(item);
}
