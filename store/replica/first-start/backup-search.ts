/** Looks for backups in the background, so that a hung disk delays only a founding. */
import { describeThrown } from '../../../base/thrown';
import type { Backups } from '../../../raft/identity';

/** Repeats a search, one at a time. */
export class BackupSearch {
  /** The result of the last search that has ended. */
  result: Backups;
  readonly #find: (() => Promise<string | undefined>) | undefined;
  #search: Promise<void> | undefined;

  /** Without `find`, the member has no backup directory. */
  constructor(find: (() => Promise<string | undefined>) | undefined) {
    this.#find = find;
    this.result = find ? { kind: 'unknown', reason: 'it does not respond' } : { kind: 'none' };
  }

  /** Starts a search, unless one is running. Resolves when it has ended. */
  repeat(): Promise<void> {
    if (this.#find === undefined) return Promise.resolve();
    const end = (result: Backups): void => {
      this.result = result;
      this.#search = undefined;
    };
    return (this.#search ??= this.#find().then(
      (file) => end(file === undefined ? { kind: 'none' } : { kind: 'found', file }),
      (error: unknown) => end({ kind: 'unknown', reason: describeThrown(error) }),
    ));
  }
}
