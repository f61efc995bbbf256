/** Stores the index of a state that is not in use yet, which spares its start the replay (S76). */
import { putIndexRecord, RecordWriter, type IndexRecord, type KeyIndex } from '../../mvcc';
import { DEFAULT_TUNING } from '../../tuning';
import { IndexCopy, rebuildBytes, shortensStart } from '../index-copy';
import type { BulkWriter } from './bulk-writer';

/** The engine must have no stored index. `position` is what its meta records will say. */
export async function writeFirstIndex(
  bulk: BulkWriter,
  index: KeyIndex,
  position: Pick<IndexRecord, 'revision' | 'compactDone'>,
  tuning = DEFAULT_TUNING,
): Promise<void> {
  if (!shortensStart(index, rebuildBytes(index, tuning), tuning)) return;
  const { revision, compactDone } = position;
  const copy = new IndexCopy(index, { generation: 1, revision, compactDone }, tuning);
  for (let part = copy.next(); part !== undefined; part = copy.next()) {
    if (bulk.put(part.key, part.value)) await bulk.startWrite();
  }
  putIndexRecord(new RecordWriter(), bulk, copy.record);
}
