/** Stores the index of a state that is not in use yet, which spares its start the replay (S76). */
import { putIndexRecord, RecordWriter, type IndexRecord, type KeyIndex } from '../../mvcc';
import { DEFAULT_TUNING } from '../../tuning';
import { IndexCopy, rebuildBytes, shortensStart } from '../index-copy';
import type { OpenedIndex } from '../open-index';
import type { BulkWriter } from './bulk-writer';

/**
 * The engine must have no stored index. `position` is what its meta records will say. Resolves with
 * the index as a start would open it.
 */
export async function writeFirstIndex(
  bulk: BulkWriter,
  index: KeyIndex,
  position: Pick<IndexRecord, 'revision' | 'compactDone'>,
  tuning = DEFAULT_TUNING,
): Promise<OpenedIndex> {
  const replayedBytes = rebuildBytes(index, tuning);
  if (!shortensStart(index, replayedBytes, tuning))
    return { index, stored: undefined, replayedBytes };
  const { revision, compactDone } = position;
  const copy = new IndexCopy(index, { generation: 1, revision, compactDone }, tuning);
  for (let part = copy.next(); part !== undefined; part = copy.next()) {
    if (bulk.put(part.key, part.value)) await bulk.startWrite();
  }
  putIndexRecord(new RecordWriter(), bulk, copy.record);
  return { index, stored: copy.record, replayedBytes: 0 };
}
