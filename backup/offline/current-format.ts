/** Lets the readers of a backup take the stream of any release. */
import { rmSync } from 'node:fs';
import type { StreamedSnapshot } from '../state/restore';
import { openLevelEngine } from '../../store/engine/level/level-engine';
import { isLegacySnapshot, upgradeSnapshot } from '../../store/legacy';
import { makePrivateDirectory } from '../../setup/data-dir/data-directory';

/**
 * Runs `use` on the snapshot in today's format. That of a release up to 0.9.0 is in key order, so
 * it is read once, verified, and sorted in the new directory `scratch`, which is then removed.
 */
export async function inCurrentFormat<T>(
  snapshot: StreamedSnapshot,
  scratch: string,
  use: (snapshot: StreamedSnapshot) => Promise<T>,
): Promise<T> {
  const { header } = snapshot;
  if (!isLegacySnapshot(header)) return use(snapshot);
  const remove = (): void => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
  makePrivateDirectory(scratch);
  process.once('exit', remove);
  try {
    const engine = await openLevelEngine({ directory: scratch, isCompressed: false });
    try {
      return await use(await upgradeSnapshot({ header, pieces: snapshot.pieces() }, engine));
    } finally {
      await engine.close();
    }
  } finally {
    process.off('exit', remove);
    remove();
  }
}
