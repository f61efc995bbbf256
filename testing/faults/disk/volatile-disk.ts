/**
 * A real directory that can lose power. Its processes journal what they do to it
 * (`preload-library.ts`), a model follows the journal (`disk-model.ts`), and a cut rewrites the
 * files to what the model leaves. The model outlives the processes, as the page cache does, so data
 * that was unsynced at a SIGKILL can still be lost after the restart.
 */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Random } from '../../../base/ports/random';
import { ControlFile } from './control-file';
import { DiskModel, drawSeverity } from './disk-model';
import type { Severity } from './file-model';
import { decodeJournal } from './journal';
import { differences, readTree, writeTree } from './real-tree';

/** The paths of a disk. */
export interface VolatileDiskOptions {
  /** What it holds now is durable, and so is its own name. Its parent must exist. */
  readonly root: string;
  /** A directory outside `root`, for the journal. */
  readonly records: string;
  /** From `compileLibrary`. */
  readonly library: string;
  /** Sync faults affect only paths with this prefix. */
  readonly troubled?: string;
}

/** One disk. While a process runs on it, only `control` and `follow` may be used. */
export class VolatileDisk {
  readonly control: ControlFile;
  /** The variables that put a process and its children on this disk. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #root: string;
  readonly #records: string;
  #model: DiskModel;
  #nextSegment = 0;

  constructor({ root, records, library, troubled = '' }: VolatileDiskOptions) {
    rmSync(records, { recursive: true, force: true });
    mkdirSync(records, { recursive: true });
    this.#root = join(realpathSync(dirname(root)), basename(root));
    this.#records = records;
    this.#model = new DiskModel(readTree(root));
    this.control = new ControlFile(join(records, 'control'));
    this.environment = {
      LD_PRELOAD: library,
      KEELSON_DISK_ROOT: this.#root,
      KEELSON_DISK_RECORDS: records,
      KEELSON_DISK_TROUBLED: troubled,
      // io_uring would bypass the library.
      UV_USE_IO_URING: '0',
    };
  }

  /** Consumes the complete part of the journal, which otherwise grows with every write. */
  follow(): void {
    this.#consumeBefore(this.control.segment);
  }

  /** Call it between the end of the processes and their next start, if the power stayed on. */
  settle(): void {
    this.#rewrite(() => []);
  }

  /** Loses a random part of what is not synced. Returns a line for each loss. */
  cut(random: Random, severity: Severity = drawSeverity(random)): readonly string[] {
    return this.#rewrite(() => this.#model.cut(severity, random));
  }

  /** Throws if the files differ from the model: the library has then missed a system call. */
  #rewrite(change: () => readonly string[]): readonly string[] {
    // A call that the process died in has not returned, so it may be undone.
    const [kind, ...paths] = this.control.current;
    const interrupted = kind === 'sync' ? [] : paths;
    this.#drain();
    const found = readTree(this.#root);
    const missed = differences(found, this.#model.tree).filter(
      (path) => !interrupted.some((each) => `${path}/`.startsWith(`${each}/`)),
    );
    if (missed.length > 0) {
      throw new Error(
        `The simulated disk missed a change of ${missed.join(', ')} in ${this.#root}`,
      );
    }
    const losses = change();
    writeTree(this.#root, found, this.#model.tree);
    this.#model.renumber((path) => statSync(join(this.#root, path), { bigint: true }).ino);
    return losses;
  }

  #drain(): void {
    this.#consumeBefore(this.control.segment + 1);
    this.control.reset();
    this.#nextSegment = 0;
  }

  #consumeBefore(end: number): void {
    for (; this.#nextSegment < end; this.#nextSegment++) {
      const path = join(this.#records, `${this.#nextSegment}`);
      if (!existsSync(path)) continue;
      for (const operation of decodeJournal(readFileSync(path))) this.#model.apply(operation);
      rmSync(path);
    }
  }
}
