/** What opening a LevelDB engine takes, and what it gives. */
import type { StoreTuning } from '../../tuning';
import type { KvEngine } from '../engine';
import type { FreeSpace } from '../free-space';
import type { PrepareOptions } from './recovery/prepare';

/** The directory and tuning of a LevelDB engine. */
export interface LevelEngineOptions extends PrepareOptions {
  /** The thresholds, which its owner must share. */
  readonly tuning?: StoreTuning | undefined;
  /** Memory for what is not flushed yet. Default: twice the owner's flush interval. */
  readonly writeBufferBytes?: number;
  /** False saves CPU for data that is read back at once. Default true. */
  readonly isCompressed?: boolean;
  /** The owner of the disk's free space. Without it, every rewrite is taken to fit. */
  readonly space?: FreeSpace;
  /** How large the database may become. */
  readonly quotaBytes?: number | undefined;
  /** The process's limit on file descriptors, of which the engine holds a share. */
  readonly openFilesLimit?: number;
  /** Called when a batch write starts. The returned function is called when it ends. */
  readonly onWrite?: () => () => void;
}

/** An engine, with what it takes to open its files again. */
export interface OpenedLevel extends KvEngine {
  /** The sequence number of the last change, or 0 if a flush has synced it. */
  readonly loggedSequence: number;
  /** About how much of the logs may not be in tables yet. */
  readonly loggedBytes: number;
  verified: NonNullable<KvEngine['verified']>;
  /** Like `verified`, for only those that LevelDB has merged so far. */
  verifyMerged(): Promise<void>;
}
