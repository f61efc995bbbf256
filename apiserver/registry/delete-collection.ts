/** Delete a collection (K49): page by page, one delete each, not atomic. */
import { isApiError } from '../machinery/status';
import type { ListRequest, StoredList, StoredObject } from '../storage';
import { deleteObject, type DeletionRequest } from './delete-object';
import { inParallel } from '../../base/async/in-parallel';
import type { StoreParts, WriteContext } from './store-parts';

/** The store writes what comes together in one go: one after the other costs a sync each. */
const DELETES_AT_ONCE = 64;

/**
 * Deletes what the list selects, or a page of it if that has a limit; what somebody else deleted
 * meanwhile does not count as failed. Returns the list of what was deleted, as of its first page.
 */
export async function deleteCollection(
  parts: StoreParts,
  list: ListRequest,
  request: DeletionRequest,
  context: WriteContext,
): Promise<StoredList> {
  const items: StoredObject[] = [];
  const limit = list.limit === 0 ? parts.limits.deleteCollectionPageSize : list.limit;
  let page = await parts.reader.list({ ...list, limit });
  const { resourceVersion } = page;
  for (;;) {
    const gone = new Set<StoredObject>();
    await inParallel(page.items, DELETES_AT_ONCE, async (item) => {
      const { name = '', namespace = '' } = item.object.metadata;
      try {
        await deleteObject(parts, name, request, { ...context, namespace });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
        gone.add(item);
      }
    });
    items.push(...page.items.filter((item) => !gone.has(item)));
    if (page.continueToken === undefined || list.limit !== 0) {
      return { ...page, resourceVersion, items };
    }
    page = await parts.reader.list({ ...list, limit, continueToken: page.continueToken });
  }
}
