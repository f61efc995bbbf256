/** Takes the directory of a member of the Raft library. */
import type { RealDisk } from '../../../base/node';
import { raftError } from '../../../raft';

/** Creates and locks the directory. Resolves with the function that releases it. */
export async function takeDirectory(
  disk: RealDisk,
  directory: string,
): Promise<() => Promise<void>> {
  await disk.makeDirectory('');
  const lock = await disk.lock('');
  if ('release' in lock) return () => disk.close().finally(() => lock.release());
  throw raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `Cannot use the directory ${directory}: it is locked by ${lock.heldBy ?? 'another process'}`,
  );
}
