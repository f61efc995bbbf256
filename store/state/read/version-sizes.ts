/** Reads a page of version sizes. Nothing is held between pages, so a scan pins no disk space. */
import { copyBytes } from '../../../base/encoding/bytes';
import { decodeCurrent, decodeHistory } from '../../mvcc';
import { isCompacted, sizeOf } from '../../version-size';
import type { SizesPage, SizesRequest, VersionSize } from '../../version-size';
import type { SweptView } from '../sweep/swept-view';
import type { ReadView } from './read-view';

/** The event loop has a turn between two chunks of the page. */
export async function readSizes(
  { range, isHistory, startRevision }: SizesRequest,
  swept: SweptView,
  { compactRevision, tuning }: ReadView,
  location: string,
): Promise<SizesPage> {
  const versions: VersionSize[] = [];
  const left = { ...tuning.sizesPage };
  const chunks = isHistory ? swept.history(range, startRevision) : swept.current(range);
  for await (const chunk of chunks) {
    for (const entry of chunk) {
      const stored = (isHistory ? decodeHistory : decodeCurrent)(location, entry.key, entry.value);
      const { value, modRevision } = stored.keyValue;
      // The key may share its buffer with the value.
      const key = copyBytes(stored.keyValue.key);
      if (Math.min(left.records--, left.keyBytes, left.valueBytes) <= 0) {
        return { compactRevision, versions, next: { start: key, startRevision: modRevision } };
      }
      left.keyBytes -= key.length;
      left.valueBytes -= value.length;
      if (!isCompacted(stored, compactRevision)) versions.push({ ...sizeOf(stored), key });
    }
  }
  return { compactRevision, versions, next: undefined };
}
