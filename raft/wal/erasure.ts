/**
 * Removes every file with an entry that the log has at one moment, since an entry may hold a value
 * that is being erased (R114). A segment is never rewritten, so the log first starts a new one.
 *
 *   the queued saves are written -> a new segment begins -> the entries before it are released
 */
import type { Disk } from '../../base/ports/disk';
import type { Index } from '../core';
import type { Wal } from './wal';

/** A live or retained segment. */
const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\b.*\.(wal|retained)$/;

/** The log, its place, and its owner's consent. */
export interface LogErasureOptions {
  readonly wal: Wal;
  readonly disk: Disk;
  readonly directory: string;
  /** Removes the log up to `index`, or does nothing while those entries are needed. */
  readonly release: (index: Index) => Promise<void>;
}

/** The erasure of all that was saved before its construction. */
export class LogErasure {
  readonly #options: LogErasureOptions;
  /** The newest segment that must go; Infinity until the earlier saves have been written. */
  #sequence = Infinity;

  constructor(options: LogErasureOptions) {
    this.#options = options;
    const { wal } = options;
    // A leader applies entries that its own disk has yet to write.
    const onDurable = (): void => {
      this.#sequence = Math.max(...segmentsIn(wal.segmentNames()).map(({ sequence }) => sequence));
    };
    wal.save({ entries: [], hardState: undefined, mustSync: false, onDurable });
  }

  /** Does what is possible now, and returns the names of the files that remain. */
  async advance(): Promise<readonly string[]> {
    const { wal, disk, directory, release } = this.#options;
    // After a truncation, a segment can begin beyond the end of the log.
    const next = segmentsIn(wal.segmentNames()).find(
      ({ sequence, baseIndex }) => sequence > this.#sequence && baseIndex <= wal.log.lastIndex(),
    );
    if (next !== undefined) await release(next.baseIndex);
    else if (this.#sequence < Infinity) wal.endSegment();
    return segmentsIn(await disk.list(directory))
      .filter(({ sequence }) => sequence <= this.#sequence)
      .map(({ name }) => name);
  }
}

/** `baseIndex` is where the log ended when the segment began. */
function segmentsIn(
  names: readonly string[],
): { readonly name: string; readonly sequence: number; readonly baseIndex: Index }[] {
  return names.flatMap((name) => {
    const fields = NAME.exec(name)?.slice(1, 3);
    if (fields === undefined) return [];
    const [sequence = 0, nextIndex = 0] = fields.map((hex) => Number.parseInt(hex, 16));
    return [{ name, sequence, baseIndex: (nextIndex - 1) as Index }];
  });
}
