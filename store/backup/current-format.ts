/** Lets the readers of a backup take the stream of any release. */
import { rmSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { openLevelEngine } from '../engine/level/level-engine';
import { isLegacySnapshot, upgradeSnapshot } from '../legacy';

/** A snapshot that can be read many times. */
export interface SnapshotStream {
  readonly header: Uint8Array;
  /** Each call reads the state from its start. */
  readonly pieces: () => AsyncIterable<Uint8Array>;
}

/**
 * Runs `use` on the snapshot in today's format. That of a release up to 0.9.0 is in key order, so
 * it is read once, verified, and sorted in the new directory `scratch`, which is removed afterwards.
 */
export async function inCurrentFormat<T>(
  snapshot: SnapshotStream,
  scratch: string,
  use: (snapshot: SnapshotStream) => Promise<T>,
): Promise<T> {
  const { header } = snapshot;
  if (!isLegacySnapshot(header)) return use(snapshot);
  const remove = (): void => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
  await mkdir(scratch, { recursive: true, mode: 0o700 });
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
