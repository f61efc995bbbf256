/** Builds an index from stored changes, and notices one that is missing (S7). */
import { plainKey } from '../../../base/encoding/key-text';
import type { StoredChange, StoredRangeDelete } from '../change-record';
import { ChangeSequence, cutOf, type HistoryStart } from '../change-sequence';
import { corrupt } from '../../errors';
import { FIRST_REVISION } from '../meta';
import { KeyIndex } from './key-index';

/** The state whose changes are replayed. */
export interface ReplayOptions extends HistoryStart {
  /** For messages. */
  readonly location: string;
  /** The revision that the given index has already. */
  readonly revision?: number;
}

/**
 * Takes changes in order. The owner compares the index's hash with the state hash at the end, which
 * shows a missing version that no later change has replaced.
 */
export class Replay {
  readonly index: KeyIndex;
  readonly #location: string;
  readonly #cut: number;
  /** From this revision on, each change must find the version before it. */
  readonly #firstLinked: number;
  readonly #sequence: ChangeSequence;

  constructor(options: ReplayOptions, index = new KeyIndex()) {
    const { location, baseRevision, revision = 0 } = options;
    this.index = index;
    this.#location = location;
    this.#cut = Math.max(cutOf(options), revision);
    // etcd's file lacks the versions that the changes at its compact revision have replaced.
    const unlinked = baseRevision > FIRST_REVISION ? baseRevision + 1 : 0;
    this.#firstLinked = Math.max(this.#cut, unlinked) + 1;
    this.#sequence = new ChangeSequence(location, this.#cut + 1);
  }

  /** `recordBytes` is the length of the record's key and value. */
  add(change: StoredChange, recordBytes: number): void {
    if (change.main > this.#cut) this.#sequence.add(change);
    const isLinked = change.main >= this.#firstLinked;
    if (change.kind === 'put') {
      const { keyValue, sub } = change;
      const replaced = this.index.put(keyValue, sub, recordBytes);
      if (isLinked && replaced !== keyValue.version - 1) throw this.#missing(keyValue.key);
    } else if (change.kind === 'delete') {
      const wasLive = this.index.delete(change.key, change, recordBytes);
      if (isLinked && !wasLive) throw this.#missing(change.key);
    } else {
      const count = this.#deleteRange(change, recordBytes);
      if (count === change.count || (count < change.count && !isLinked)) return;
      const what = `revision ${change.main} deleted ${change.count} keys, but ${count} were found`;
      throw corrupt(this.#location, what);
    }
  }

  /** Checks that the changes have reached the state's revision. */
  end(revision: number): void {
    this.#sequence.end(revision);
  }

  #deleteRange(change: StoredRangeDelete, recordBytes: number): number {
    const steps = this.index.deleteRange(change, recordBytes);
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  #missing(key: Uint8Array): Error {
    return corrupt(this.#location, `a version of the key "${plainKey(key)}" is missing`);
  }
}
