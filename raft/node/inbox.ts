/**
 * Decides which messages of peers reach the core, and when. Each member admits writes by its own
 * progress (R110), so the others could outrun its apply without bound. Two rules push back (R111):
 *
 * - While apply is behind, a forwarded proposal waits until what was committed before it is
 *   applied. Its sender sees that delay, and sends less. Otherwise a leader, which has the most
 *   work, would fall behind, and lease renewals with it.
 * - A follower that is far behind drops appends, since its log is in memory. The leader sends them
 *   again, or a snapshot.
 */
import type { Message, RawNode } from '../core';
import type { Wal } from '../wal';
import type { ApplyPipeline } from './apply-pipeline';
import type { DiskHealth } from './disk-health';
import { MemberFilter } from './member-filter';

/** Of committed entries that are not applied. */
const UNAPPLIED_BYTES_MAX = 64 * 1024 * 1024;
/** Twice what a member's window can send. Earlier releases have none, and are then not delayed. */
const HELD_BYTES_MAX = 16 * 1024 * 1024;

/** What an {@link Inbox} consults, and the core that it feeds. */
export interface InboxOptions {
  readonly core: Pick<RawNode, 'step' | 'status'>;
  readonly log: Pick<Wal['log'], 'dataBytes' | 'firstIndex' | 'lastIndex'>;
  readonly disk: Pick<DiskHealth, 'admits'>;
  readonly apply: Pick<ApplyPipeline, 'confState' | 'isBehind'>;
  /** A leader whose apply is stuck still replicates for the others, this much later. */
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
  #ticks = 0;

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  receive(messages: readonly Message[]): void {
    for (const message of messages) {
      if (message.kind === 'propose' && (this.#held.length > 0 || this.#options.apply.isBehind)) {
        this.#hold(message);
      } else if (!this.#isSurplus(message)) this.#deliver(message);
    }
  }

  /** Everything up to `index` is applied. */
  applied(index: number): void {
    this.#releaseWhile(({ untilIndex }) => untilIndex <= index);
  }

  tick(): void {
    this.#ticks += 1;
    this.#releaseWhile(({ untilTick }) => untilTick <= this.#ticks);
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

  #isSurplus(message: Message): boolean {
    const { core, log } = this.#options;
    if (message.kind !== 'appendEntries' || log.dataBytes <= UNAPPLIED_BYTES_MAX) return false;
    if (message.entries.every(({ data }) => data.length === 0)) return false;
    const { commitIndex, appliedIndex } = core.status();
    // Estimated from the average size, as for retention.
    const share = (commitIndex - appliedIndex) / (log.lastIndex() - log.firstIndex() + 1);
    return share * log.dataBytes > UNAPPLIED_BYTES_MAX;
  }

  #deliver(message: Message): void {
    const { core, disk, apply } = this.#options;
    if (disk.admits(message) && this.#members.admits(message, apply.confState)) core.step(message);
  }
}
