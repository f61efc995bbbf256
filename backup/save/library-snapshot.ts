/** Writes the snapshot of `OpenedStore.saveSnapshot`. It loads at the first call. */
import { abortable } from '../../base/async/abortable';
import { CommandError } from '../../base/failure';
import { requireSync } from '../../base/node/disk/denial';
import { storeError, type Revision } from '../../store';
import { saveFrom, type SaveOptions } from '../state/save';
import { writeSnapshotFile } from '../file/snapshot-file';
import { prepareTarget } from './snapshot-target';

type Source = Pick<SaveOptions, 'network' | 'clock'> & { readonly address: string };
type Saved = { revision: Revision; keys: number; bytes: number; kept?: string };

/** A save to a volume that hangs keeps one of libuv's four threads, even after an abort. */
const SAVES_MAX = 2;
const running = new Set<Promise<unknown>>();

/** Saves the state of the member at `address`. An abort ends the download at its next piece. */
export async function saveSnapshot(
  path: string,
  source: Source,
  signal: AbortSignal | undefined,
): Promise<Saved> {
  while (running.size >= SAVES_MAX) await abortable(Promise.race(running), signal);
  const saving = save(path, source, signal);
  const ended: Promise<unknown> = Promise.allSettled([saving]).then(() => running.delete(ended));
  running.add(ended);
  return abortable(saving, signal);
}

async function save(
  path: string,
  { network, clock, address }: Source,
  signal: AbortSignal | undefined,
): Promise<Saved> {
  requireSync();
  const target = await prepareTarget(path, false, 'delete it first').catch((error: unknown) => {
    throw error instanceof CommandError ? storeError('STORE_INVALID', error.message) : error;
  });
  const onProgress = (): void => signal?.throwIfAborted();
  const write = target.keeping(writeSnapshotFile);
  const options = { network, clock, serializable: false, onProgress, write };
  const { file, check } = await saveFrom(address, path, options);
  const { revision } = check.header.applied;
  return { revision, keys: check.keys, bytes: file.bytes, ...target.kept() };
}
