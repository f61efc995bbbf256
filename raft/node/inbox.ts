/**
 * Decides which messages of peers reach the core, and when. Each member admits writes by its own
 * progress (R110), so the others could outrun its apply without bound. Two rules push back (R111):
 *
 * - While apply is behind, a forwarded proposal waits until what was committed before it is
 *   applied. Its sender sees that delay, and sends less. Otherwise a leader, which has the most
 *   work, would fall behind, and lease renewals with it. It also waits during a pause (R112).
 * - On a follower whose apply is far behind, appends wait, since its log is in memory. That fills
 *   the leader's window. Dropping them would make the leader send a whole window again and again.
 */
import type { AppendEntries, MemberId, Message, RawNode } from '../core';
import type { Wal } from '../wal';
import type { ApplyPipeline } from './apply-pipeline';
import type { CatchUp } from './catch-up';
import type { DiskHealth } from './disk-health';
import type { HistoryGuard } from './history-guard';
import { MemberFilter } from './member-filter';
import type { RaftNodeOptions } from './options';

/** Appends are held back while committed entries of more than this size wait to be applied. */
const UNAPPLIED_BYTES_MAX = 64 * 1024 * 1024;
/** The limit on held messages: twice a member's window. */
const HELD_BYTES_MAX = 16 * 1024 * 1024;

/** Counted for each append that waits, so that empty ones are bounded too. */
const APPEND_OVERHEAD_BYTES = 4096;

/** What an {@link Inbox} consults, and the core that it feeds. */
export interface InboxOptions {
  readonly core: Pick<RawNode, 'step' | 'status' | 'reportDisconnected' | 'reportTransit'>;
  readonly options: Pick<RaftNodeOptions, 'transport'>;
  readonly guard: Pick<HistoryGuard, 'admits'>;
  readonly log: Pick<Wal['log'], 'dataBytes' | 'firstIndex' | 'lastIndex'>;
  readonly disk: Pick<DiskHealth, 'admits'>;
  readonly apply: Pick<ApplyPipeline, 'confState' | 'isBehind'>;
  readonly catchUp: Pick<CatchUp, 'isPausing'>;
  /** The longest that a forwarded proposal is held, so a leader with a stuck apply replicates. */
  readonly holdTicksMax: number;
}

interface Held {
  readonly message: Message;
  readonly bytes: number;
  readonly untilIndex: number;
  readonly untilTick: number;
}

/** The way of all received messages into one member's core. */
export class Inbox {
  readonly #options: InboxOptions;
  readonly #members = new MemberFilter();
  /** In the order of arrival, which they keep. */
  readonly #held: Held[] = [];
  #heldBytes = 0;
  /** The appends that are held back, all of one term, in the order of arrival. */
  #appends: AppendEntries[] = [];
  #appendBytes = 0;
  #ticks = 0;
  #transitTick = -Infinity;

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  /** Whether a frame has lately advanced on a slow link, from or to any peer (N8). */
  get isInTransit(): boolean {
    return this.#ticks - this.#transitTick <= this.#options.holdTicksMax;
  }

  receive(messages: readonly Message[]): void {
    const { apply, catchUp } = this.#options;
    for (const message of messages) {
      if (message.kind === 'preVote' || message.kind === 'requestVote') this.#dropAppends();
      if (message.kind === 'appendEntries') this.#receiveAppend(message);
      else if (message.kind !== 'propose') this.#deliver(message);
      else if (this.#held.length > 0 || apply.isBehind || catchUp.isPausing) this.#hold(message);
      else this.#deliver(message);
    }
  }

  /** Everything up to `index` is applied. */
  applied(index: number): void {
    const { isPausing } = this.#options.catchUp;
    if (!isPausing) this.#releaseWhile(({ untilIndex }) => untilIndex <= index);
    for (let next = this.#appends[0]; next && !this.#isSurplus(next); next = this.#appends[0]) {
      this.#appends.shift();
      this.#appendBytes -= weightOf(next);
      this.#deliver(next);
    }
  }

  tick(): void {
    const { core, options } = this.#options;
    for (const { id, isIncoming } of options.transport.pollTransit?.() ?? []) {
      core.reportTransit(id, isIncoming);
      this.#transitTick = this.#ticks;
    }
    this.#ticks += 1;
    this.#releaseWhile(({ untilTick }) => untilTick <= this.#ticks);
    const isWaiting = this.#held.length > 0 || this.#appends.length > 0;
    if (isWaiting) this.applied(core.status().appliedIndex);
  }

  /** The connection from a member is lost (R14). */
  disconnected(id: MemberId): void {
    if (this.#appends[0]?.from === id) this.#dropAppends();
    this.#options.core.reportDisconnected(id);
  }

  /**
   * Drops the held appends. Those of a lost leader would make it look alive, and delay an election.
   */
  #dropAppends(): void {
    this.#appends = [];
    this.#appendBytes = 0;
  }

  #receiveAppend(message: AppendEntries): void {
    // A new leader's first entry must not wait behind those of the old one.
    if (message.term > (this.#appends[0]?.term ?? Infinity)) this.#dropAppends();
    if (this.#appends.length === 0 && !this.#isSurplus(message)) this.#deliver(message);
    else if (this.#appendBytes < HELD_BYTES_MAX) {
      this.#appends.push(message);
      this.#appendBytes += weightOf(message);
    }
  }

  #hold(message: Extract<Message, { readonly kind: 'propose' }>): void {
    const { core, holdTicksMax } = this.#options;
    const bytes = message.proposals.reduce((sum, { data }) => sum + data.length, 0);
    const untilTick = this.#ticks + holdTicksMax;
    this.#held.push({ message, bytes, untilIndex: core.status().commitIndex, untilTick });
    this.#heldBytes += bytes;
    this.#releaseWhile(() => this.#heldBytes > HELD_BYTES_MAX);
  }

  #releaseWhile(isDue: (held: Held) => boolean): void {
    for (let held = this.#held[0]; held !== undefined && isDue(held); held = this.#held[0]) {
      this.#held.shift();
      this.#heldBytes -= held.bytes;
      this.#deliver(held.message);
    }
  }

  #isSurplus(message: AppendEntries): boolean {
    const { core, log } = this.#options;
    if (log.dataBytes <= UNAPPLIED_BYTES_MAX) return false;
    if (message.entries.every(({ data }) => data.length === 0)) return false;
    const { commitIndex, appliedIndex } = core.status();
    // Estimated from the average size, as for retention.
    const share = (commitIndex - appliedIndex) / (log.lastIndex() - log.firstIndex() + 1);
    return share * log.dataBytes > UNAPPLIED_BYTES_MAX;
  }

  #deliver(message: Message): void {
    const { core, disk, apply, guard } = this.#options;
    if (!guard.admits(message)) return;
    if (disk.admits(message) && this.#members.admits(message, apply.confState)) core.step(message);
  }
}

function weightOf({ entries }: AppendEntries): number {
  return entries.reduce((sum, { data }) => sum + data.length, APPEND_OVERHEAD_BYTES);
}
