/** Writes the snapshot of `OpenedStore.saveSnapshot`. It loads at the first call. */
import { abortable } from '../../base/async/abortable';
import { CommandError } from '../../base/failure';
import { installNativeCrc32 } from '../../base/node/native-crc32';
import { storeError, type Revision } from '../../store';
import { saveFrom, type SaveOptions } from '../../store/backup/save';
import { prepareTarget } from './snapshot-target';

/** Saves the state of the member at `address`. An abort ends the download at its next piece. */
export async function saveSnapshot(
  path: string,
  { network, clock, address }: Pick<SaveOptions, 'network' | 'clock'> & { address: string },
  signal: AbortSignal | undefined,
): Promise<{ revision: Revision; keys: number; bytes: number }> {
  installNativeCrc32();
  await prepareTarget(path, false, 'delete it first').catch((error: unknown) => {
    throw error instanceof CommandError ? storeError('STORE_INVALID', error.message) : error;
  });
  const onProgress = (): void => signal?.throwIfAborted();
  const saving = saveFrom(address, path, { network, clock, serializable: false, onProgress });
  const { file, check } = await abortable(saving, signal);
  return { revision: check.header.applied.revision, keys: check.keys, bytes: file.bytes };
}
