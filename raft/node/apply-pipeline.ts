/**
 * The apply half of a Ready: committed entries go to the state machine in order, one call at a
 * time; what is committed meanwhile goes with the next call (R32). How much may wait is bounded by
 * the core, which hands out maxCommittedBytesPerReady and no more until it is applied.
 *
 * A change of the membership ends a call: it takes effect when it is applied (R52), so nothing
 * after it may be applied before the core knows. And it is applied when this member can no longer
 * forget that it is committed: a removed member ends as soon as somebody says that it is removed,
 * and nobody could be elected without it by those who had forgotten (R54).
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import {
  decodeConfChange,
  nextConfState,
  type ConfState,
  type Entry,
  type Index,
  type SnapshotMeta,
} from '../core';
import type { StateMachine } from './state-machine';

/**
 * What one call gets at most, but for a single larger entry. The state machine works through a call
 * without a pause, and heartbeats wait meanwhile (R92): this is about 5 ms of small puts. Thousands
 * may have come together while it made room for them.
 */
const CALL_LIMITS = { entries: 256, bytes: 128 * 1024 } as const;

/** What an apply pipeline is made of. */
export interface ApplyPipelineOptions {
  readonly stateMachine: StateMachine;
  readonly confState: ConfState;
  /** Whether entries may wait for `flush`, to share one call (R16). */
  readonly mayDefer: () => boolean;
  /** Makes durable what this member knows to be committed. */
  readonly syncCommit: () => Promise<void>;
  /** Everything up to this index is applied. */
  readonly onApplied: (index: Index) => void;
  /** In place of `onApplied`: this entry is a change, and `confState` what holds after it. */
  readonly onConfChange: (confState: ConfState, entry: Entry) => void;
  /** The state machine failed: the process must end (R95). */
  readonly onFailure: (error: unknown) => void;
}

/** Applies entries in order. */
export class ApplyPipeline {
  readonly #options: ApplyPipelineOptions;
  #confState: ConfState;
  #waiting: Entry[] = [];
  #lastIndex: number;
  #isRunning = false;
  #isHeld = false;
  #isStopped = false;
  #onStopped: () => void = () => undefined;
  readonly #stopped = new Promise<void>((resolve) => (this.#onStopped = resolve));
  #run: Promise<void> = Promise.resolve();

  constructor(options: ApplyPipelineOptions) {
    this.#options = options;
    this.#confState = options.confState;
    this.#lastIndex = options.stateMachine.applied().index;
  }

  /** The configuration as of what is applied. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** Takes the committed entries of a Ready. */
  push(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    assert(!this.#isHeld, 'nothing is applied while a snapshot is installed (R43)');
    for (const entry of entries) {
      const isNext = entry.index === this.#lastIndex + 1;
      assert(isNext, 'every index is applied once and in order (R32)', {
        index: entry.index,
        lastIndex: this.#lastIndex,
      });
      this.#lastIndex = entry.index;
      this.#waiting.push(entry);
    }
    if (!this.#options.mayDefer() || isUrgent(this.#waiting)) this.flush();
    else mark('passive follower defers apply');
  }

  /** Starts to apply deferred entries. */
  flush(): void {
    if (this.#isRunning || this.#waiting.length === 0) return;
    this.#isRunning = true;
    this.#run = this.#applyAll();
  }

  /** Ends the call under way and drops what waits: a snapshot brings all of it (R43). */
  async hold(): Promise<void> {
    this.#isHeld = true;
    await this.#run;
    this.#waiting = [];
  }

  /** The state machine is at a snapshot now, and goes on after it. */
  resumeAfter({ index, confState }: SnapshotMeta): void {
    assert(this.#isHeld && index >= this.#lastIndex, 'a snapshot brings what was to be applied', {
      index,
      lastIndex: this.#lastIndex,
    });
    this.#isHeld = false;
    this.#lastIndex = index;
    this.#confState = confState;
  }

  /** Begins no further call, and resolves when the one under way has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#onStopped();
    await this.#run;
  }

  async #applyAll(): Promise<void> {
    const { stateMachine, onApplied, onConfChange, onFailure } = this.#options;
    try {
      while (this.#waiting.length > 0 && !this.#isStopped && !this.#isHeld) {
        const entries = this.#takeBatch();
        const last = entries.at(-1);
        if (last === undefined) break;
        const isChange = last.kind === 'confChange';
        const confState = isChange ? confStateAfter(this.#confState, last) : this.#confState;
        if (isChange && !(await this.#isCommitSynced())) return;
        await stateMachine.apply(entries, confState);
        this.#confState = confState;
        if (isChange) onConfChange(confState, last);
        else onApplied(last.index);
      }
    } catch (error) {
      this.#isStopped = true;
      onFailure(error);
    } finally {
      this.#isRunning = false;
    }
  }

  /** False: stopped. A full disk may keep the sync waiting, and must not keep the member so. */
  async #isCommitSynced(): Promise<boolean> {
    await Promise.race([this.#options.syncCommit(), this.#stopped]);
    return !this.#isStopped;
  }

  /** What waits, as far as it fits into a call, up to and with the first change of the members. */
  #takeBatch(): readonly Entry[] {
    let bytes = 0;
    let count = 0;
    for (const { kind, data } of this.#waiting) {
      bytes += data.length;
      if (count > 0 && (count >= CALL_LIMITS.entries || bytes > CALL_LIMITS.bytes)) break;
      count += 1;
      if (kind === 'confChange') break;
    }
    return this.#waiting.splice(0, count);
  }
}

/** Whether the entries fill a call or change the membership. */
function isUrgent(entries: readonly Entry[]): boolean {
  return (
    entries.length >= CALL_LIMITS.entries ||
    entries.some(({ kind }) => kind === 'confChange') ||
    entries.reduce((bytes, { data }) => bytes + data.length, 0) >= CALL_LIMITS.bytes
  );
}

/** A change that does not fit, on whatever way it came into the log, is an entry without effect. */
function confStateAfter(confState: ConfState, { data }: Entry): ConfState {
  try {
    const next = nextConfState(confState, decodeConfChange(data));
    return next.kind === 'changed' ? next.confState : confState;
  } catch (error) {
    if (error instanceof RangeError) return confState;
    throw error;
  }
}
