/**
 * A rebuild takes a peer's state outside of Raft's links, so it compares the two logs itself (R72).
 * The state of another history would replace the log too, which may be the only one with a write.
 */
import type { LogExtent } from '../../../raft';
import { findSplit, isBeyondRecall } from '../../../raft/core/history';
import { Lineage } from '../../../raft/core/lineage';
import { beyondRecallError, splitError } from '../../../raft/node/history-guard';
import { saveRejection } from '../../../raft/service/rejected-file';
import { decodeHistory } from '../../../raft/transport/codec';
import { LineageFile } from '../../../raft/wal/lineage-file';
import { storeError } from '../../errors';
import type { ReplicaOptions } from '../replica-options';

/** Throws if the logs have diverged. Otherwise saves the term starts that the peer's state has. */
export async function requireSameHistory(
  options: Pick<ReplicaOptions, 'disk' | 'clock' | 'logger'>,
  { history: own, logId }: LogExtent,
  peer: { readonly address: string; readonly history: Uint8Array | undefined },
): Promise<void> {
  if (peer.history === undefined) {
    throw storeError('STORE_INVALID', 'The peer has sent no summary of its log');
  }
  const history = decodeHistory(peer.history);
  const evidence = findSplit(own, history);
  if (evidence !== undefined) {
    const error = splitError(`the member at ${peer.address}`, evidence);
    await saveRejection(options, error);
    throw error;
  }
  if (isBeyondRecall(own, history)) throw beyondRecallError();
  const { disk, clock } = options;
  const lineage = new Lineage(own.starts);
  const file = new LineageFile({ disk, directory: 'wal', logId }, lineage, clock);
  lineage.learn(history.starts);
  if (file.isDue) await file.save();
}
