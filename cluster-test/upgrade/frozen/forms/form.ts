/** A way in which users run keelson, and so one kind of directory. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ALL_RELEASES, type Release } from '../../release';
import { BULK_PREFIX, fillBulk, writeLast, type Ending, type Writer } from '../writes';

/** A run of a release that leaves a directory to freeze. */
export interface Run {
  readonly release: Release;
  /** The root of the release's built package. */
  readonly build: string;
  /** Gets the members' directories in `data`, and backups in `backups`. */
  readonly folder: string;
  readonly ending: Ending;
  /** For `killed-in-delete`. The recorder tries values until the kill hits the delete. */
  readonly killDelayMs: number;
}

/** A directory that a run has left, and the build that opens it. */
export type Opening = Pick<Run, 'release' | 'build' | 'folder' | 'ending'>;

/** Writes and reads one kind of directory, with any release that has it. */
export interface Form {
  readonly name: string;
  readonly since: Release;
  readonly endings: readonly Ending[];
  write(run: Run): Promise<void>;
  /** Starts all members, and resolves with what each holds, as JSON. Then each takes a write. */
  list(opening: Opening): Promise<readonly unknown[]>;
}

/** Whether `release` is `since` or a later one. */
export function isAtLeast(release: Release, since: Release): boolean {
  return ALL_RELEASES.indexOf(release) >= ALL_RELEASES.indexOf(since);
}

/** The `keelson` command of a built package. */
export function commandOf(build: string): string {
  return join(build, 'dist', 'bin', 'keelson.js');
}

/** Writes what precedes the run's kill, and resolves at the moment for it. */
export async function writeUntilKill(writer: Writer, run: Run): Promise<void> {
  if (run.ending === 'killed') return writeLast(writer);
  await fillBulk(writer);
  await writeLast(writer);
  await writer.deletePrefix(BULK_PREFIX);
  await delay(run.killDelayMs);
}
