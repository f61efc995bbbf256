/** `Maintenance.Snapshot`, which has every write that was acknowledged before the call (S90). */
import { isStoreError } from '../../errors';
import type { UserStore } from '../../wire';
import { GrpcError } from '../grpc';
import type { Maintenance, Of } from '../proto';
import { ETCD_VERSION, headerOf, type ServedMember } from '../served-member';

const NO_QUORUM =
  'This member has no leader, so its backup could lack acknowledged writes. Use a member that ' +
  'has one. If the quorum is lost, stop this one, and run keelson snapshot salvage DIRECTORY FILE.';

/** Streams a backup to root. */
export async function* streamSnapshot(
  member: ServedMember,
  store: UserStore,
  signal: AbortSignal,
): AsyncGenerator<Of<typeof Maintenance.snapshot.response>> {
  await store.confirmRoot().catch((error: unknown) => {
    const lacksQuorum =
      isStoreError(error) && error.code !== 'STORE_AUTH_REFUSED' && !member.knowsLeader();
    // etcd's own error is `unavailable`, after which etcdctl retries for ever, and no job fails.
    throw lacksQuorum ? new GrpcError('failedPrecondition', NO_QUORUM) : error;
  });
  const header = headerOf(member);
  // The confirmation was a linearizable read, and the state never goes back.
  const open = () => store.openSnapshot({ serializable: true });
  for await (const piece of member.snapshotFile({ open, signal })) {
    yield { header, ...piece, version: ETCD_VERSION };
  }
}
