/**
 * When the files are worth a pass. LevelDB frees removed records when it happens to merge their
 * files, and never merges files that no write touches. A pass costs about as much as writing what
 * remains, so it waits until it frees as much, unless the space is needed. Pure.
 */
import type { StoreTuning } from '../../tuning';
import { heldBytesOf, INCOMPRESSIBLE, ROOM, type Sizes } from '../../state';

/** What the decision rests on. */
export interface Waste extends Sizes {
  /** See `FillMeter.deadBytesMax`. */
  readonly deadBytesMax: number;
  readonly isDiskTight: boolean;
}

/** The share of the disk's spare space beyond a reserve that compacted history may take. */
export const FREE_SHARE = 0.25;
/** On a tight disk, a pass is worth it for this share of what remains, and in smaller files. */
const TIGHT_SHARE = 0.25;
const TIGHT_BYTES_MIN = 2 * 1024 * 1024;

/** Whether only compression keeps the data within `limitBytes`, and dead records undo that. */
export function threatensQuota(waste: Waste, quotaBytes: number, limitBytes: number): boolean {
  const { usedBytes, fileBytes, density, deadBytesMax } = waste;
  const mayShrink = deadBytesMax === Infinity || (deadBytesMax > 0 && density < INCOMPRESSIBLE);
  return mayShrink && usedBytes > limitBytes && fileBytes > ROOM * quotaBytes;
}

/**
 * Whether the disk needs the space of removed records. They may take as much of it as retained
 * history may, so what that gives up is freed.
 */
export function isTight(sizes: Sizes, spareBytes: number, tuning: StoreTuning): boolean {
  const wasteBytes = Math.max(0, sizes.fileBytes - sizes.density * heldBytesOf(sizes));
  return wasteBytes > FREE_SHARE * (spareBytes - tuning.retained.reserveBytes);
}

/** Whether a pass would free enough for its work. New data must not be taken for waste. */
export function isWasteful(waste: Waste, tuning: StoreTuning): boolean {
  const { fileBytes, density, deadBytesMax, isDiskTight } = waste;
  const heldBytes = heldBytesOf(waste);
  const share = isDiskTight ? TIGHT_SHARE : 1;
  const bytesMin = isDiskTight
    ? Math.min(TIGHT_BYTES_MIN, tuning.wasteBytesMin)
    : tuning.wasteBytesMin;
  const isBloated = fileBytes > Math.max(bytesMin, (1 + share) * density * heldBytes);
  return isBloated && deadBytesMax > Math.max(bytesMin / 2, share * heldBytes);
}
