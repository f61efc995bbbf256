/**
 * Reads a range of any size, page by page, at one revision. `reverse` and `after` become a
 * selection and a narrower range.
 */
import { keyAfter } from '../../base/encoding/bytes';
import type { KeyRange, KeyValue, Kv, ListResult } from '../kv';
import { keyValueOf } from './buffers';
import type { IterateOptions } from './options';

/** Checked options. */
export type PageOptions = Omit<IterateOptions, 'after'> & { readonly after?: Uint8Array };

const PAGE_SIZE = 1_000;
/** Reverse pages are large: at an older revision, each scans all that remains of the range. */
const REVERSE_PAGE_SIZE = 20_000;

/** The part of a range that follows `key`, in key order or in reverse. */
export function rangeAfter({ start, end }: KeyRange, key: Uint8Array, reverse: boolean): KeyRange {
  if (!reverse) return { start: Buffer.compare(key, start) < 0 ? start : keyAfter(key), end };
  if (end !== undefined && Buffer.compare(end, key) <= 0) return { start, end };
  return { start, end: Uint8Array.from(key) };
}

/** Requests a page only when the previous one is consumed. Each has the revision that was read. */
export async function* pagesOf(
  kv: Pick<Kv, 'list'>,
  whole: KeyRange,
  { reverse = false, after, pageSize, ...options }: PageOptions,
): AsyncGenerator<ListResult, void> {
  const limit = pageSize ?? (reverse ? REVERSE_PAGE_SIZE : PAGE_SIZE);
  const read = {
    ...options,
    limit,
    ...(reverse && { selection: { order: 'descending' as const } }),
  };
  let { revision } = options;
  let range = after === undefined ? whole : rangeAfter(whole, after, reverse);
  for (;;) {
    const page = await kv.list(range, { ...read, ...(revision !== undefined && { revision }) });
    if (revision === undefined || revision === 0) revision = page.revision;
    const last = page.more ? page.keyValues.at(-1) : undefined;
    // Before the consumer gets the key, which it may change.
    if (last !== undefined) range = rangeAfter(range, last.key, reverse);
    yield { ...page, revision };
    if (last === undefined) return;
  }
}

/** Yields the keys of all pages. */
export async function* iterateRange(
  kv: Pick<Kv, 'list'>,
  range: KeyRange,
  options: PageOptions,
): AsyncGenerator<KeyValue<Buffer>, void> {
  for await (const page of pagesOf(kv, range, options)) {
    for (const keyValue of page.keyValues) yield keyValueOf(keyValue);
  }
}
