/**
 * Finds members whose states differ because of a shared reference (R97).
 *
 * If the initial state reaches one object twice, a founder of 0.3.0 has two copies, and a later one
 * has one object. That matters only once a command changes it, which only the values can show:
 *
 *   a member that knows of sharing   proposes an entry that asks for a comparison
 *   each member                      digests its state at that entry, and tells the others
 *
 * This repeats after further commands, until all have equal values that are shared alike, and so
 * stay equal. A difference stops no member, because the snapshots of a correct program can differ
 * too: they may hold a timestamp, or come from two versions of the program.
 */
import { isRecord } from '../../base/arguments/check-fields';
import type { Cancel } from '../../base/ports/clock';
import { describeThrown } from '../../base/thrown';
import type { MemberId } from '../core';
import type { FoundedTable } from './member-table';
import type { EmbeddedOptions } from './options';
import { digestState, type StateDigest } from './state-digest';

/** A digest blocks the event loop, so the pause after it is this many times as long. */
const PAUSE_FACTOR = 100;
/** After a digest, other members' requests to compare are ignored for this multiple of its time. */
const REST_FACTOR = 10;
/** A peer has this many rounds to answer, before a warning names it. */
const SILENT_ROUNDS_MAX = 3;

interface IndexedDigest extends StateDigest {
  readonly index: number;
}

/** What one member tells another. 0.3.0 and 0.4.0 ignore it. */
export interface DigestReport extends IndexedDigest {
  readonly kind: 'digest';
  readonly wantsReply: boolean;
}

/** Validates a report from a peer (R93). */
export function isDigestReport(value: unknown): value is DigestReport {
  if (!isRecord(value) || value['kind'] !== 'digest') return false;
  return [value['index'], value['hash'], value['objects']].every(Number.isSafeInteger);
}

/** The rest of the member. It is used only once entries arrive. */
export interface ComparisonOwner {
  readonly table: () => FoundedTable;
  readonly isLeader: () => boolean;
  readonly hasApplied: (id: MemberId, index: number) => boolean;
  /** Proposes the entry at which all members call `compareAt`. */
  readonly propose: () => Promise<unknown>;
  readonly send: (report: DigestReport, to: MemberId) => void;
}

/** Does nothing while the member table names no shared part. */
export class SharingComparison {
  readonly #options: EmbeddedOptions;
  readonly #owner: ComparisonOwner;
  readonly #reports = new Map<MemberId, IndexedDigest>();
  readonly #differing = new Set<string>();
  readonly #silentRounds = new Map<MemberId, number>();
  readonly #warned = new Set<string>();
  #own: IndexedDigest | undefined;
  /** The last entry that asked for a comparison, and whether others have followed it. */
  #askedIndex = 0;
  #hasChanged = true;
  #isProposing = false;
  #isStopped = false;
  #digestMs = 0;
  #restUntilMs = -Infinity;
  #cancelRound: Cancel | undefined;

  constructor(options: EmbeddedOptions, owner: ComparisonOwner) {
    this.#options = options;
    this.#owner = owner;
  }

  /** The names of the members that had other values when they were last compared. */
  differing(): readonly string[] {
    return [...this.#owner.table().members.values()]
      .filter(({ memberId }) => this.#differing.has(memberId))
      .map(({ name }) => name);
  }

  /** Entries were applied, or a snapshot was installed. */
  applied(index: number): void {
    this.#hasChanged = index !== this.#askedIndex;
    this.#schedule();
  }

  /** A snapshot has replaced the state. */
  reset(): void {
    this.#own = undefined;
  }

  /** The state is that of the entry at `index`, which asks for a comparison. */
  compareAt(index: number): void {
    if (this.#own?.index === index - 1) this.#own = { ...this.#own, index };
    // A replayed log may ask thousands of times. The next round makes up for it.
    else if (this.#options.clock.monotonicMs() < this.#restUntilMs) return;
    else this.#own = this.#digest(index);
    this.#askedIndex = index;
    for (const id of this.#peers()) {
      this.#send(id, false);
      this.#compare(id);
    }
    this.#cancelRound?.();
    this.#cancelRound = undefined;
  }

  receive(from: MemberId, report: DigestReport): void {
    this.#reports.set(from, report);
    this.#compare(from);
    if (report.wantsReply) this.#send(from, false);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRound?.();
  }

  #digest(index: number): IndexedDigest | undefined {
    const { clock, machine } = this.#options;
    const startMs = clock.monotonicMs();
    try {
      return { index, ...digestState(machine.snapshot()) };
    } catch (cause) {
      const error = describeThrown(cause);
      this.#warnOnce('own', "cannot compare the state with the peers'", { error });
      return undefined;
    } finally {
      this.#digestMs = clock.monotonicMs() - startMs;
      this.#restUntilMs = startMs + REST_FACTOR * this.#digestMs;
    }
  }

  #schedule(): void {
    if (this.#isStopped || this.#cancelRound !== undefined) return;
    if (!this.#owner.table().sharedPart) return;
    const { clock, settings } = this.#options;
    const timeoutMs = settings.electionTimeoutTicks * settings.tickMs;
    const pauseMs = Math.max(timeoutMs, PAUSE_FACTOR * this.#digestMs);
    // The leader's entry restarts a follower's pause, so that usually only one member proposes.
    this.#cancelRound = clock.after(this.#owner.isLeader() ? pauseMs : 2 * pauseMs, () => {
      this.#cancelRound = undefined;
      this.#round();
    });
  }

  #round(): void {
    const open = this.#peers().filter((id) => !this.#isAlike(id));
    if (open.length === 0) return;
    for (const id of open) this.#askAgain(id);
    if (this.#hasChanged && !this.#isProposing) {
      this.#isProposing = true;
      // After a failure, the next round proposes again.
      void Promise.allSettled([this.#owner.propose()]).then(() => (this.#isProposing = false));
    }
    this.#schedule();
  }

  #askAgain(id: MemberId): void {
    const own = this.#own;
    const report = this.#reports.get(id);
    if (own === undefined || report?.index === own.index) return;
    this.#send(id, true);
    if (report !== undefined || !this.#owner.hasApplied(id, own.index)) return;
    const rounds = this.#silentRounds.get(id) ?? 0;
    this.#silentRounds.set(id, rounds + 1);
    if (rounds < SILENT_ROUNDS_MAX) return;
    const message = 'a peer does not report its state, which may differ if it runs 0.3.0 or 0.4.0';
    this.#warnOnce(id, message, { peer: id });
  }

  #isAlike(id: MemberId): boolean {
    const own = this.#own;
    const report = this.#reports.get(id);
    if (own === undefined || report?.index !== own.index) return false;
    return report.hash === own.hash && report.objects === own.objects;
  }

  #compare(id: MemberId): void {
    const own = this.#own;
    const report = this.#reports.get(id);
    if (own === undefined || report?.index !== own.index) return;
    if (report.hash === own.hash) {
      this.#differing.delete(id);
      if (report.objects === own.objects) return;
      // No digest shows a change that was undone before it.
      const message = 'a peer shares other objects, so a command that changes one has two results';
      this.#warnOnce(`sharing ${id}`, message, { peer: id });
    } else if (!this.#differing.has(id)) {
      this.#differing.add(id);
      this.#options.logger.error('members disagree: snapshot() has other values on a peer', {
        peer: id,
        index: own.index,
        part: this.#owner.table().sharedPart,
        harmlessIf: 'snapshot() has a timestamp or unordered array, or the programs differ',
        remedy:
          'otherwise replace the members with the unwanted state by new ones with "join: true"',
      });
    }
  }

  #send(to: MemberId, wantsReply: boolean): void {
    if (this.#own !== undefined) this.#owner.send({ kind: 'digest', ...this.#own, wantsReply }, to);
  }

  #peers(): readonly MemberId[] {
    const ownId = this.#options.idOf(this.#options.name);
    return [...this.#owner.table().members.keys()].filter((id) => id !== ownId) as MemberId[];
  }

  #warnOnce(key: string, message: string, fields: Readonly<Record<string, string>>): void {
    if (this.#warned.has(key)) return;
    this.#warned.add(key);
    this.#options.logger.warn(message, { ...fields, part: this.#owner.table().sharedPart });
  }
}
