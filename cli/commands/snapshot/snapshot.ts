/** `keelson snapshot save` and `inspect`: backups of a store that runs. */
import {
  inspectSnapshot,
  saveSnapshot,
  type SnapshotSummary,
} from '../../../runtime/admin/snapshot';
import type { StoreOptions } from '../../../runtime/options';
import { withProgress } from '../../output/progress-line';

/** The form of the answer. */
export interface SnapshotOutputFlags {
  readonly output: 'text' | 'json';
}

/** The flags of `keelson snapshot save`. */
export interface SnapshotSaveFlags extends StoreOptions, SnapshotOutputFlags {
  readonly serializable?: boolean;
  readonly force?: boolean;
}

/** Saves a snapshot and prints its summary. */
export async function runSnapshotSave(path: string, flags: SnapshotSaveFlags): Promise<void> {
  const summary = await withProgress((show) => saveSnapshot(path, flags, show));
  if (summary.kept !== undefined) {
    process.stderr.write(
      `Cannot tell whether ${path} was only a backup: kept as ${summary.kept}\n`,
    );
  }
  printSummary(summary, flags, 'saved');
}

/** Verifies a snapshot and prints its summary. */
export async function runSnapshotInspect(path: string, flags: SnapshotOutputFlags): Promise<void> {
  printSummary(await withProgress((show) => inspectSnapshot(path, show)), flags, 'is valid');
}

function printSummary(
  summary: SnapshotSummary,
  { output }: SnapshotOutputFlags,
  what: string,
): void {
  const { file, revision, keys, bytes, made, clusterId } = summary;
  process.stdout.write(
    output === 'json'
      ? `${JSON.stringify(summary, undefined, 2)}\n`
      : `${file} ${what}: revision ${revision}, ${keys} keys, ${bytes} bytes, created ${made}, ` +
          `cluster ${clusterId}\n`,
  );
}
