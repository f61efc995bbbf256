/** Reads a page of version sizes. Nothing is held between pages, so a scan pins no disk space. */
import { copyBytes } from '../../../base/encoding/bytes';
import { decodeHistory } from '../../mvcc';
import { isCompacted, sizeOf } from '../../version-size';
import type { SizesPage, SizesRequest, StoredVersion, VersionSize } from '../../version-size';
import type { Sweeper } from '../sweep/sweeper';
import type { RangeReader } from './range-reader';
import type { ReadView } from './read-view';

/** What a page is read from. */
export interface SizesSource {
  readonly sweeper: Pick<Sweeper, 'sweptView'>;
  readonly ranges: Pick<RangeReader, 'walk'>;
}

/** Fails with `STORE_COMPACTED` if the current versions of the revision are gone. */
export async function readSizes(
  request: SizesRequest,
  view: ReadView,
  { ranges, sweeper }: SizesSource,
  location: string,
): Promise<SizesPage> {
  const { range, isHistory, startRevision, revision = view.revision } = request;
  const { compactRevision, tuning } = view;
  const versions: VersionSize[] = [];
  const left = { ...tuning.sizesPage };
  let next: SizesPage['next'];
  const take = (stored: StoredVersion): boolean => {
    const { value, modRevision } = stored.keyValue;
    // The key may share its buffer with the value.
    const key = copyBytes(stored.keyValue.key);
    if (Math.min(left.records--, left.keyBytes, left.valueBytes) <= 0) {
      next = { start: key, startRevision: modRevision };
      return false;
    }
    left.keyBytes -= key.length;
    left.valueBytes -= value.length;
    const size = { ...sizeOf(stored), key };
    if (size.endRevision <= revision && !isCompacted(stored, compactRevision)) versions.push(size);
    return true;
  };
  if (isHistory) {
    // The event loop has a turn between two chunks.
    for await (const chunk of sweeper.sweptView(view).history(range, startRevision)) {
      if (!chunk.every(({ key, value }) => take(decodeHistory(location, key, value)))) break;
    }
  } else await ranges.walk(range, revision, (keyValue) => take({ keyValue }));
  return { compactRevision, versions, next };
}
