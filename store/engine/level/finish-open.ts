/** The steps of a start between LevelDB's own opening and the first read. */
import type { LevelEngineOptions, OpenedLevel } from './contract';
import { LevelManifest } from './formats/manifest';
import type { prepareLevelFiles } from './recovery/prepare';
import { repairSplitKeys } from './recovery/split-keys';

/** An engine whose database has just opened. */
export interface StartingLevel extends OpenedLevel {
  sequence: number;
  verified(): Promise<void>;
  cacheTables(): Promise<void>;
}

/** The caller closes the engine if this fails. */
export async function finishOpen(
  engine: StartingLevel,
  { files }: LevelEngineOptions,
  { split, unverified }: Awaited<ReturnType<typeof prepareLevelFiles>>,
): Promise<void> {
  await unverified?.start();
  const manifest = new LevelManifest();
  await files?.tables(manifest);
  engine.sequence = manifest.lastSequence;
  if (split.length > 0) {
    await engine.verified();
    await repairSplitKeys(engine, split);
  }
  const cached = engine.cacheTables();
  // If it fails, reads open their tables themselves, and report what is wrong.
  if (engine.isVerifying === true) cached.catch(() => undefined);
  else await cached;
}
