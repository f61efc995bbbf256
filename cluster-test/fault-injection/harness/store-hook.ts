/** The harness's side of the hook in a replica: it passes thresholds in, and collects marks. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { STORAGE_MARK_NAMES } from '../../../base/mark-names';
import type { StoreTuning } from '../../../store/tuning';

/** Serves all replicas of a run. */
export class StoreHook {
  readonly #marks: string;

  /** Keeps its file in `directory`. */
  constructor(directory: string) {
    this.#marks = join(directory, 'marks');
    writeFileSync(this.#marks, '');
  }

  /** The variables that `member-hook.ts` reads. */
  environment(tuning: Partial<StoreTuning> = {}): Readonly<Record<string, string>> {
    return { KEELSON_TUNING: JSON.stringify(tuning), KEELSON_MARKS: this.#marks };
  }

  /** The marks of the storage stack that any process has reached. */
  storageMarks(): readonly string[] {
    const reached = new Set(readFileSync(this.#marks, 'utf8').split('\n'));
    return STORAGE_MARK_NAMES.filter((name) => reached.has(name));
  }
}
