/**
 * The core's synchronous, read-only view of the log in stable storage. Implemented by
 * `memory-log.ts` and by `wal/stable-log.ts`.
 */
import type { ConfState, Entry, HardState, Index, Term } from './types';

/**
 * The stable part of the log. After a snapshot was installed, and before `storageInstalled` is
 * called, it begins after the snapshot: firstIndex is its index + 1, and the term of firstIndex - 1
 * is the snapshot's (Raft §5.1). Its contents change only in ways that are reported to the core.
 */
export interface LogReader {
  /** The state stored at startup. `hardState` is undefined if the member never stored one. */
  initialState(): { readonly hardState: HardState | undefined; readonly confState: ConfState };
  /** The first index still held, 1 at first; above what was released or installed. */
  firstIndex(): Index;
  /** The last index held; firstIndex - 1 if none is. */
  lastIndex(): Index;
  /** The term of an entry, also of firstIndex - 1 (0 for index 0); undefined outside of these. */
  termAt(index: Index): Term | undefined;
  /**
   * Entries in [from, to), limited to `bytesMax` of data but at least one. The log must hold the
   * whole range.
   */
  entries(from: Index, to: Index, bytesMax: number): readonly Entry[];
}
