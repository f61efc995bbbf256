/** Reads which changes a WAL holds, in the terms of the history. */
import { fromUtf8 } from '../../../base/encoding/bytes';
import { RealDisk } from '../../../base/node';
import { inspectLog, type Entry, type Index } from '../../../raft';
import { decodeFencedProposal } from '../../../raft/service/fenced-proposal';
import { decodeCommand } from '../../../store/command';
import { changeId, type WalContent } from '../check/wal-check';
import { storedText } from '../load/stored-text';

/** Reads `wal/` in `directory`. Throws if it is corrupt. */
export async function readWalContent(member: string, directory: string): Promise<WalContent> {
  const { damage, log } = await inspectLog(new RealDisk(directory), 'wal');
  if (damage !== undefined) throw new Error(`${damage.name}, byte ${damage.at}: ${damage.what}`);
  const entries = log.entries(log.firstIndex(), (log.lastIndex() + 1) as Index, Infinity);
  return { member, baseIndex: log.firstIndex() - 1, changes: new Set(entries.flatMap(changesOf)) };
}

/** The workloads change keys only by puts, and by the `success` branches of flat transactions. */
function changesOf({ kind, data }: Entry): readonly string[] {
  if (kind !== 'normal' || data.length === 0) return [];
  const command = decodeCommand(data, decodeFencedProposal(data).start);
  const operations = command.kind === 'txn' ? command.txn.success : [command];
  return operations.flatMap((operation) => {
    if (operation.kind === 'put') {
      const key = fromUtf8(operation.key);
      return [changeId(key, storedText(key, operation.value))];
    }
    const isOfOneKey = operation.kind === 'deleteRange' && 'key' in operation.range;
    return isOfOneKey ? [changeId(fromUtf8(operation.range.key), '')] : [];
  });
}
