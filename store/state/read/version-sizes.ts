/** Reads a page of version sizes. Nothing is held between pages, so a scan pins no history. */
import { copyBytes } from '../../../base/encoding/bytes';
import type { KeyValue } from '../../kv';
import type { Version } from '../../mvcc';
import { sizeOf, type SizesPage, type SizesRequest, type VersionSize } from '../../version-size';
import type { ScanSource } from './change-scan';
import type { RangeReader } from './range-reader';
import type { ReadView } from './read-view';

/** Fails with `STORE_COMPACTED` if the current versions of the revision are gone. */
export async function readSizes(
  request: SizesRequest,
  view: ReadView,
  { index, records }: ScanSource,
  ranges: Pick<RangeReader, 'walk'>,
): Promise<SizesPage> {
  const { range, isHistory, startRevision, revision = view.revision } = request;
  const { compactRevision, tuning } = view;
  const versions: VersionSize[] = [];
  const left = { ...tuning.sizesPage };
  let next: SizesPage['next'];
  const fits = (key: Uint8Array, main: number, bytes: number): boolean => {
    const isFull = Math.min(left.records--, left.keyBytes, left.valueBytes) <= 0;
    if (isFull) next = { start: copyBytes(key), startRevision: main };
    left.keyBytes -= key.length;
    left.valueBytes -= bytes;
    return !isFull;
  };
  const add = (keyValue: KeyValue, supersededMain: number): void => {
    // The key shares its buffer with the value.
    versions.push({ ...sizeOf({ keyValue, supersededMain }), key: copyBytes(keyValue.key) });
  };
  if (isHistory) {
    const ended: Version[] = [];
    for (const each of index.endedVersions(range, startRevision || Infinity, compactRevision)) {
      if (!fits(each.key, each.main, each.bytes)) break;
      if (each.endMain <= revision) ended.push(each);
    }
    const pairs = await records.read(ended);
    ended.forEach(({ endMain }, at) => add(pairs[at] as KeyValue, endMain));
  } else {
    await ranges.walk(range, revision, (pair) => {
      const isTaken = fits(pair.key, pair.modRevision, pair.value.length);
      if (isTaken) add(pair, 0);
      return isTaken;
    });
  }
  return { compactRevision, versions, next };
}
