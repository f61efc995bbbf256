/** Reads a range of any size, page by page, at one revision. */
import { keyAfter } from '../../base/encoding/bytes';
import type { KeyRange, KeyValue, Kv } from '../kv';
import { keyValueOf } from './buffers';
import type { IterateOptions } from './options';

const PAGE_SIZE = 1_000;

/** Yields the keys in order. It requests a page only when the previous one is consumed. */
export async function* iterateRange(
  kv: Pick<Kv, 'list'>,
  { start, end }: KeyRange,
  { pageSize = PAGE_SIZE, ...options }: IterateOptions,
): AsyncGenerator<KeyValue<Buffer>, void> {
  let { revision } = options;
  for (;;) {
    const read = { ...options, limit: pageSize, ...(revision !== undefined && { revision }) };
    const page = await kv.list({ start, end }, read);
    if (revision === undefined || revision === 0) revision = page.revision;
    const last = page.more ? page.keyValues.at(-1) : undefined;
    // Before the consumer gets the key, which it may change.
    if (last !== undefined) start = keyAfter(last.key);
    for (const keyValue of page.keyValues) yield keyValueOf(keyValue);
    if (last === undefined) return;
  }
}
