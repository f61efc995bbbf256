/** `keelson snapshot save`, `convert` and `inspect`. */
import { withStoreAccess } from '../../../admin/access/command-access';
import {
  convertSnapshot,
  inspectSnapshot,
  saveSnapshot,
  type SaveSettings,
  type SnapshotSummary,
  type WithAccess,
} from '../../../backup/save/snapshot';
import type { StoreOptions } from '../../../setup/settings/options';
import { withProgress } from '../../output/progress-line';
import { removeCopyOnSignal } from '../exit-on-signal';
import { print, printError, printJson } from '../../output/print';

export interface SnapshotOutputFlags {
  readonly output: 'text' | 'json';
}

export type SnapshotSaveFlags = StoreOptions & SnapshotOutputFlags & SaveSettings;

export type SnapshotConvertFlags = Pick<SnapshotSaveFlags, 'output' | 'force'>;

/** Saves a snapshot and prints its summary. */
export async function runSnapshotSave(path: string, flags: SnapshotSaveFlags): Promise<void> {
  removeCopyOnSignal(flags);
  const withAccess: WithAccess = (use) => withStoreAccess(flags, 'read', use);
  printSaved(await withProgress((show) => saveSnapshot(path, withAccess, flags, show)), flags);
}

/** Converts a snapshot and prints the summary of the result. */
export async function runSnapshotConvert(
  source: string,
  path: string,
  flags: SnapshotConvertFlags,
): Promise<void> {
  printSaved(await withProgress((show) => convertSnapshot(source, path, flags, show)), flags);
}

function printSaved(summary: SnapshotSummary, flags: SnapshotOutputFlags): void {
  if (summary.kept !== undefined) {
    printError(
      `The former ${summary.file} is kept as ${summary.kept}: it is not known to be an earlier ` +
        'backup of this store. Check that the store has its data before you delete that file.',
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
  if (output === 'json') printJson(summary);
  else {
    print(
      `${file} ${what}: revision ${revision}, ${keys} keys, ${bytes} bytes, created ${made}, ` +
        `cluster ${clusterId}`,
    );
  }
}
