/** Delete a collection (K49): page by page, one delete each, not atomic. */
import { isApiError } from '../machinery/status';
import type { ListRequest, StoredList, StoredObject } from '../storage';
import { deleteObject, type DeletionRequest } from './delete-object';
import { inParallel } from '../../base/async/in-parallel';
import type { StoreParts, WriteContext } from './store-parts';

/** The store batches concurrent writes; sequential deletes would cost one fsync each. */
const DELETES_AT_ONCE = 64;

/**
 * Deletes the objects that the list selects, or one page of them if it has a limit. An object that
 * another request deleted meanwhile is not a failure. Returns the deleted objects, with the
 * resourceVersion of the first page. Each CRD gets its cleanup, which Kubernetes skips here,
 * leaving the custom resources in the store.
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
    const remove = async (item: StoredObject): Promise<void> => {
      await list.flow?.turn(list.signal);
      const { name = '', namespace = '' } = item.object.metadata;
      try {
        await deleteObject(parts, name, request, { ...context, namespace });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
        gone.add(item);
      }
    };
    // The first deletion may have to compile its code, and those beside it would share its turn.
    const alone = items.length === 0 ? 1 : 0;
    await inParallel(page.items.slice(0, alone), 1, remove);
    await inParallel(page.items.slice(alone), DELETES_AT_ONCE, remove);
    for (const item of page.items) if (!gone.has(item)) items.push(item);
    if (page.continueToken === undefined || list.limit !== 0) {
      return { ...page, resourceVersion, items };
    }
    page = await parts.reader.list({ ...list, limit, continueToken: page.continueToken });
  }
}
