/**
 * What a member does so that the others can always catch up. It releases its log to the disk and
 * keeps it there for them (R40, R113). As leader it reads that log back, and slows the writers for
 * a member that would never gain otherwise (R112).
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { Cancel } from '../../base/ports/clock';
import { membersOf, type MemberId, type ProgressStatus, type RawNode, type Ready } from '../core';
import type { ConfChange, Index, ProposeConfChangeResult } from '../core';
import { Laggards, SAMPLE_MS } from './laggards';
import type { RaftNodeOptions } from './options';
import { wouldStall } from './promotion';
import {
  budgetOf,
  DEFAULT_LOG_RETENTION,
  releasableIndex,
  type LogRetention,
} from './log-retention';
import type { SnapshotSender } from './snapshot-sender';
import { WritePause } from './write-pause';

/** The free space is checked this often, and after each release. */
const TRIM_SAMPLES = 10;
/** The resolution of pauses. */
const PACE_MS = 10;

/** The parts of the node that a {@link CatchUp} uses. */
export interface CatchUpOptions {
  readonly options: RaftNodeOptions;
  readonly core: RawNode;
  readonly sender: SnapshotSender;
  /** Gives the core input, unless the node has stopped. */
  readonly feed: (input: () => void) => void;
  /** Writes that waited for a pause may go on. */
  readonly onResume: (appliedIndex: number) => void;
  readonly onFailure: (error: unknown) => void;
}

/** Keeps and serves the log for lagging members. */
export class CatchUp {
  readonly #parts: CatchUpOptions;
  readonly #retention: LogRetention;
  readonly #laggards = new Laggards();
  readonly #pause = new WritePause();
  readonly #holds = new Set<{ readonly index: number }>();
  /** The index of each member's last snapshot, until the member has caught up. */
  readonly #delivered = new Map<MemberId, number>();
  #stopPacing: Cancel | undefined;
  #isSlowingLogged = false;
  #sinceSampleMs = 0;
  #samples = 0;
  #isTrimming = false;
  #stateBytes = 0;

  constructor(parts: CatchUpOptions) {
    this.#parts = parts;
    this.#retention = parts.options.retention ?? DEFAULT_LOG_RETENTION;
    parts.sender.onDelivered = (id, index) => void this.#delivered.set(id, index);
    this.#giveUp(parts.options.wal.log.firstIndex() - 1);
  }

  /** Whether new writes must wait for a slow member. */
  get isPausing(): boolean {
    return this.#pause.isOn;
  }

  /** Lets the writes that wait go on, as before a transfer of leadership. */
  endPause(): void {
    this.#pause.end();
  }

  /** Rejects a promotion that would make writes wait for a member that is catching up (R58). */
  refusalOf(change: ConfChange): ProposeConfChangeResult | undefined {
    const keepsUp = (id: MemberId): boolean => this.#laggards.keepsUp(id);
    return wouldStall(change, this.#parts.core.status(), keepsUp)
      ? { kind: 'refused', reason: 'notCaughtUp' }
      : undefined;
  }

  /** Keeps the entries after `index`, as for a snapshot's receiver, until it is cancelled. */
  hold(index: number): Cancel {
    const hold = { index };
    this.#holds.add(hold);
    return () => void this.#holds.delete(hold);
  }

  /** Starts the reads that a Ready asks for, and notes its snapshots. */
  take({ retainedDue = [], snapshotsDue }: Ready): void {
    const { options, core, feed, onFailure } = this.#parts;
    for (const { id, index } of retainedDue) {
      const read = options.wal.retained.read(index);
      read.then((part) => feed(() => core.retainedRead(id, part)), onFailure);
    }
    for (const id of snapshotsDue) {
      this.#warnIfRepeated(id);
      this.#laggards.noteSnapshot(id);
    }
  }

  /** Releases what the retention allows, after entries were applied. */
  release(): void {
    const { wal, stateMachine } = this.#parts.options;
    const index = releasableIndex(wal.log, stateMachine.durableAppliedIndex(), this.#retention);
    if (index === undefined) return;
    assert(index >= wal.log.firstIndex(), 'a release advances the log', { index });
    this.#giveUp(index);
    wal.releaseRetaining(index).then(() => this.#trim(), this.#parts.onFailure);
  }

  /**
   * Removes the log up to `index` from memory and disk, without a tail, unless the state or an
   * active member still needs it (R114). A member that is away then needs a snapshot.
   */
  async erase(index: Index): Promise<void> {
    const { options, core } = this.#parts;
    const isDurable = index <= options.stateMachine.durableAppliedIndex();
    const isNeeded = index > Math.min(core.status().appliedIndex, this.#awaitedIndex());
    if (isDurable && !isNeeded) await options.wal.releaseUpTo(index);
  }

  tick(): void {
    const { options } = this.#parts;
    this.#sinceSampleMs += options.settings.tickMs;
    if (this.#sinceSampleMs < SAMPLE_MS) return;
    assert(!this.#pause.isOn || this.#stopPacing !== undefined, 'a timer will end the pause');
    this.#sinceSampleMs = 0;
    this.#sample();
    this.#giveUp(options.wal.log.firstIndex() - 1);
    if (this.#samples++ % TRIM_SAMPLES === 0) this.#trim();
  }

  /** This member's term as leader has ended. */
  onLeaderChange(): void {
    this.#laggards.reset();
    this.#delivered.clear();
    this.#slowFor([]);
  }

  #others(): readonly ProgressStatus[] {
    const { id: own, progress } = this.#parts.core.status();
    return progress.filter(({ id }) => id !== own);
  }

  #sample(): void {
    const { options, core, sender } = this.#parts;
    const others = this.#others();
    if (others.length === 0) this.#laggards.reset();
    // A member that takes appends again would only be set back by a snapshot.
    const needed = others.filter(({ state }) => state !== 'replicate').map(({ id }) => id);
    sender.keepOnly((id) => needed.includes(id));
    for (const id of sender.sending) this.#laggards.noteSnapshot(id);
    const { slow, tooSlow } = this.#laggards.sample(core.status().commitIndex, others);
    this.#slowFor(slow);
    for (const peer of tooSlow) {
      options.logger.warn('a member is too slow to catch up, even with slowed writes', { peer });
    }
    for (const id of this.#delivered.keys()) {
      if (!this.#laggards.isCatchingUp(id)) this.#delivered.delete(id);
    }
    this.#isSlowingLogged &&= others.some(({ id }) => this.#laggards.isCatchingUp(id));
  }

  #slowFor(slow: readonly MemberId[]): void {
    if (slow.length === 0) {
      this.#stopPacing?.();
      this.#stopPacing = undefined;
      this.#pause.end();
      return;
    }
    assert(
      slow.every((id) => this.#laggards.isCatchingUp(id)),
      'only a laggard slows writes',
    );
    assert(this.#parts.core.status().role === 'leader', 'only a leader slows writes');
    this.#stopPacing ??= this.#pace();
    if (this.#isSlowingLogged) return;
    this.#isSlowingLogged = true;
    mark('writes slowed for a member');
    this.#parts.options.logger.info('slowing writes until a member has caught up', {
      peer: slow.join(),
    });
  }

  /** Pauses follow the clock: ticks come in batches, and a starved member drops some. */
  #pace(): Cancel {
    const { options, core, feed, onResume } = this.#parts;
    const sinceMs = options.clock.monotonicMs();
    const appliedBefore = core.status().appliedIndex;
    const step = (): void => {
      const { lastIndex, appliedIndex } = core.status();
      this.#pause.pass(options.clock.monotonicMs() - sinceMs, appliedBefore < lastIndex);
      this.#stopPacing = this.#pace();
      if (!this.#pause.isOn) onResume(appliedIndex);
    };
    return options.clock.after(PACE_MS, () => feed(step));
  }

  #warnIfRepeated(id: MemberId): void {
    const { wal, logger } = this.#parts.options;
    const index = this.#delivered.get(id);
    if (index === undefined) return;
    this.#delivered.delete(id);
    const match = this.#others().find((each) => each.id === id)?.match ?? 0;
    const cause =
      wal.retained.causeOfLoss(Math.max(index, match)) ??
      (index < wal.retained.index
        ? 'it made no progress for a minute, so the log after the last one was released'
        : 'it has not installed the last one');
    logger.warn('a member needs a second snapshot in a row', { peer: id, cause });
  }

  /** The lowest index that a member has or is about to get, and is owed the entries after. */
  #awaitedIndex(): number {
    const { sender } = this.#parts;
    const owed = this.#others()
      .filter((progress) => this.#laggards.isOwedEntries(progress))
      .map(({ id, match, needsSnapshot }) => (needsSnapshot ? sender.indexFor(id) : match));
    return Math.min(...owed, ...[...this.#holds].map(({ index }) => index));
  }

  /** Without a retention budget, drops the released entries that no member is waiting for. */
  #giveUp(releasedIndex: number): void {
    if (this.#budget(0) > 0) return;
    this.#parts.options.wal.retained.giveUpTo(Math.min(releasedIndex, this.#awaitedIndex()));
  }

  /** The bytes of released log to keep on disk; 0 for a member without peers. */
  #budget(stateBytes: number): number {
    const isAlone = membersOf(this.#parts.core.status().confState).length === 1;
    return isAlone ? 0 : budgetOf(this.#retention, stateBytes);
  }

  #trim(): void {
    const { options, onFailure } = this.#parts;
    const { wal, stateMachine } = options;
    if (this.#isTrimming || wal.retained.bytes === 0) return;
    this.#isTrimming = true;
    const trim = async (): Promise<void> => {
      try {
        this.#stateBytes = (await stateMachine.stateSizeOnDisk?.()) ?? 0;
      } catch {
        // A state that is being replaced or closed has no size, so the last one counts.
      }
      const budgetBytes = this.#budget(this.#stateBytes);
      const awaitedIndex = this.#awaitedIndex();
      await wal.retained.trim({ budgetBytes, awaitedIndex, reservedBytes: this.#stateBytes });
    };
    trim().then(() => (this.#isTrimming = false), onFailure);
  }
}
