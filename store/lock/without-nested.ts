/**
 * Keeps the locks `a` and `a/b` apart. In etcd's layout, the range of `a` also has the entries of
 * `a/b`. Only reads change, so a lock still excludes every other client's lock of the same name.
 */
import type { KeyRange, ListOptions, ListResult, Revision } from '../kv';
import type { QueueStore } from './queue';

const SLASH = 0x2f;
const PAGE_SIZE = 1_000;

/** A store whose lists of a queue, sorted by age, leave out the entries of longer names. */
export function withoutNested(store: QueueStore): QueueStore {
  return {
    get: (key, options) => store.get(key, options),
    txn: (txn) => store.txn(txn),
    watch: (range, options) => store.watch(range, options),
    list: (range, options = {}) => listOwn(store, range, options),
  };
}

async function listOwn(store: QueueStore, range: KeyRange, read: ListOptions): Promise<ListResult> {
  const page = await store.list(range, read);
  const keyValues = page.keyValues.filter(({ key }) => !key.includes(SLASH, range.start.length));
  const last = page.keyValues.at(-1)?.createRevision;
  if (keyValues.length > 0 || !page.more || last === undefined) return { ...page, keyValues };
  const isDescending = read.selection?.order === 'descending';
  const bound = isDescending ? 'maxCreateRevision' : 'minCreateRevision';
  // A revision can create several keys, so the next page repeats it, unless it has filled this one.
  const step = read.selection?.[bound] === last ? 1 : 0;
  const selection = {
    ...read.selection,
    [bound]: (isDescending ? last - step : last + step) as Revision,
  };
  return listOwn(store, range, { ...read, limit: PAGE_SIZE, selection });
}
