/**
 * The apply half of a Ready: passes committed entries to the state machine in order, one call at a
 * time. Entries committed meanwhile go in the next call (R32). The core bounds the backlog by
 * handing out at most maxCommittedBytesPerReady until it is applied.
 *
 * A membership change ends a call: it takes effect when applied (R52), so the core must learn of it
 * before later entries are applied. It is applied only after its commit is durable here. A removed
 * member shuts down as soon as a peer reports its removal, and members that had forgotten the
 * commit could not elect a leader without it (R54).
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
import type { AnyStateMachine } from './state-machine';

/**
 * Limits of one apply call; a larger entry goes alone. A call blocks the event loop and delays
 * heartbeats (R92), so this is about 5 ms of small puts. Thousands of entries may have queued up
 * while the state machine made room for them, so the event loop gets a turn after this much.
 */
const CALL_LIMITS = { entries: 256, bytes: 128 * 1024 } as const;

/** Apply counts as behind while more than this many calls' worth of entries wait. */
const BEHIND_CALLS = 4;

/** The state machine and callbacks of an {@link ApplyPipeline}. */
export interface ApplyPipelineOptions {
  readonly stateMachine: AnyStateMachine;
  readonly confState: ConfState;
  /** Whether entries may wait for `flush`, to share one call (R16). */
  readonly mayDefer: () => boolean;
  /** Calls `resume` once timers and pending input have had a turn (R92). */
  readonly pause: (resume: () => void) => void;
  /** Makes this member's commitIndex durable. */
  readonly syncCommit: () => Promise<void>;
  /** Everything up to this index is applied. */
  readonly onApplied: (index: Index) => void;
  /** Called instead of `onApplied` for a membership change, with the resulting configuration. */
  readonly onConfChange: (confState: ConfState, entry: Entry) => void;
  /**
   * The state machine failed: the process must end (R95). Skipping the entry would let this member
   * diverge.
   */
  readonly onFailure: (error: unknown) => void;
}

/** Applies entries in order. */
export class ApplyPipeline {
  readonly #options: ApplyPipelineOptions;
  #confState: ConfState;
  #waiting: Entry[] = [];
  #waitingBytes = 0;
  #lastIndex: number;
  /** What was applied since the event loop is last known to have run. */
  readonly #slice = { entries: 0, bytes: 0 };
  #isPaused = false;
  #isHeld = false;
  #isStopped = false;
  readonly #stopped: PromiseWithResolvers<void> = Promise.withResolvers();
  /** The call in progress, if it had to wait. */
  #run: Promise<void> | undefined;

  constructor(options: ApplyPipelineOptions) {
    this.#options = options;
    this.#confState = options.confState;
    this.#lastIndex = options.stateMachine.applied().index;
  }

  /** The configuration as of the applied index. */
  get confState(): ConfState {
    return this.#confState;
  }

  /** Whether entries are committed faster than they are applied. */
  get isBehind(): boolean {
    if (this.#waiting.length > BEHIND_CALLS * CALL_LIMITS.entries) return true;
    return this.#waitingBytes > BEHIND_CALLS * CALL_LIMITS.bytes;
  }

  /** Queues the committed entries of a Ready. */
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
      this.#waitingBytes += entry.data.length;
    }
  }

  /** Applies the queued entries, unless they may wait to share a call with later ones. */
  flushIfDue(): void {
    if (this.#waiting.length === 0) return;
    if (!this.#options.mayDefer() || isUrgent(this.#waiting)) this.flush();
    else mark('passive follower defers apply');
  }

  /** Applies the queued entries: within this call, until something has to wait. */
  flush(): void {
    try {
      while (this.#waiting.length > 0 && this.#run === undefined) {
        if (this.#isPaused || this.#isHeld || this.#isStopped) return;
        this.#run = this.#apply(this.#takeBatch())?.then(
          () => {
            this.#run = undefined;
            this.flush();
          },
          (error: unknown) => this.#fail(error),
        );
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  /** The event loop has run, so the next slice of entries needs no pause. */
  beginSlice(): void {
    this.#slice.entries = 0;
    this.#slice.bytes = 0;
    this.#isPaused = false;
  }

  /** Waits for the running call and drops queued entries, which the snapshot covers (R43). */
  async hold(): Promise<void> {
    this.#isHeld = true;
    await this.#run;
    this.#waiting = [];
    this.#waitingBytes = 0;
  }

  /** Resumes after the snapshot that the state machine has installed. */
  resumeAfter({ index, confState }: SnapshotMeta): void {
    assert(this.#isHeld && index >= this.#lastIndex, 'a snapshot brings what was to be applied', {
      index,
      lastIndex: this.#lastIndex,
    });
    this.#isHeld = false;
    this.#lastIndex = index;
    this.#confState = confState;
  }

  /** Starts no further call, and resolves when the running one has finished. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopped.resolve();
    await this.#run;
  }

  #apply(entries: readonly Entry[]): Promise<void> | undefined {
    const { stateMachine, onApplied } = this.#options;
    const last = entries.at(-1) as Entry;
    if (last.kind === 'confChange') return this.#applyChange(entries, last);
    const applying = stateMachine.apply(entries, this.#confState);
    if (applying !== undefined) return Promise.resolve(applying).then(() => onApplied(last.index));
    onApplied(last.index);
    return undefined;
  }

  async #applyChange(entries: readonly Entry[], change: Entry): Promise<void> {
    const confState = confStateAfter(this.#confState, change);
    // A full disk may block the sync, but must not block shutdown.
    await Promise.race([this.#options.syncCommit(), this.#stopped.promise]);
    if (this.#isStopped) return;
    await this.#options.stateMachine.apply(entries, confState);
    this.#confState = confState;
    this.#options.onConfChange(confState, change);
  }

  #fail(error: unknown): void {
    this.#isStopped = true;
    this.#options.onFailure(error);
  }

  /** The queued entries that fit one call, up to and including the first membership change. */
  #takeBatch(): readonly Entry[] {
    let bytes = 0;
    let count = 0;
    for (const { kind, data } of this.#waiting) {
      const isFull = count >= CALL_LIMITS.entries || bytes + data.length > CALL_LIMITS.bytes;
      if (isFull && count > 0) break;
      bytes += data.length;
      count += 1;
      if (kind === 'confChange') break;
    }
    this.#pauseIfDue(count, bytes);
    this.#waitingBytes -= bytes;
    return this.#waiting.splice(0, count);
  }

  /** Counts across calls, because the core may hand out a backlog in small Readys. */
  #pauseIfDue(entries: number, bytes: number): void {
    this.#slice.entries += entries;
    this.#slice.bytes += bytes;
    if (this.#slice.entries < CALL_LIMITS.entries && this.#slice.bytes < CALL_LIMITS.bytes) return;
    this.#isPaused = true;
    this.#options.pause(() => {
      this.beginSlice();
      this.flush();
    });
  }
}

/** Whether the entries fill a call or change the membership. */
function isUrgent(entries: readonly Entry[]): boolean {
  if (entries.length >= CALL_LIMITS.entries) return true;
  let bytes = 0;
  for (const { kind, data } of entries) {
    if (kind === 'confChange') return true;
    bytes += data.length;
  }
  return bytes >= CALL_LIMITS.bytes;
}

/** An invalid or malformed change is a no-op, however it got into the log. */
function confStateAfter(confState: ConfState, { data }: Entry): ConfState {
  try {
    const next = nextConfState(confState, decodeConfChange(data));
    return next.kind === 'changed' ? next.confState : confState;
  } catch (error) {
    if (error instanceof RangeError) return confState;
    throw error;
  }
}
