/**
 * The simulator's ground truth: the events of each revision, as produced by the first member to
 * apply it. Every other member must produce the same events, every watch must deliver them once and
 * in order, and every historical read must match them (S31, S32, S50).
 */
import { digestOf, type Complaints } from './complaints';
import type { KeyState, WatchedEvent } from './revision-order';

/** Selects the keys of a watch. */
export type KeyFilter = (key: string) => boolean;

/** All events by revision. */
export class TrueHistory {
  readonly #complaints: Complaints;
  readonly #byRevision = new Map<number, readonly WatchedEvent[]>();
  readonly #digests = new Map<number, number>();
  readonly #keys = new Map<string, { revision: number; state: KeyState | undefined }[]>();
  /** Digest of all revisions; part of the digest of a run. */
  digest = 0;
  revision = 1;

  constructor(complaints: Complaints) {
    this.#complaints = complaints;
  }

  /** All events in order. */
  events(): WatchedEvent[] {
    return [...this.#byRevision.values()].flat();
  }

  /** Records the events that `member` produced for `revision`, or checks them if already known. */
  learn(member: string, revision: number, events: readonly WatchedEvent[]): void {
    const digest = digestOf(events);
    const known = this.#digests.get(revision);
    if (known !== undefined) {
      if (known === digest) return;
      this.#complaints.add('a revision is the same everywhere, for ever', { member, revision });
      return;
    }
    if (revision !== this.revision + 1) {
      this.#complaints.add('a revision rises by one', { member, revision, last: this.revision });
    }
    this.revision = revision;
    this.digest = digestOf(digest, this.digest);
    this.#digests.set(revision, digest);
    this.#byRevision.set(revision, events);
    for (const { key, state } of events) {
      this.#keys.getOrInsert(key, []).push({ revision, state });
    }
  }

  /** The state of a key at a revision. */
  stateAt(key: string, revision: number): KeyState | undefined {
    return this.#keys.get(key)?.findLast((step) => step.revision <= revision)?.state;
  }

  /** All keys that exist at a revision. */
  keysAt(revision: number): Map<string, KeyState> {
    const found = new Map<string, KeyState>();
    for (const key of this.#keys.keys()) {
      const state = this.stateAt(key, revision);
      if (state !== undefined) found.set(key, state);
    }
    return found;
  }

  /** Checks a key's state that was returned to a client for `revision`. */
  checkState(what: string, revision: number, key: string, found: KeyState | undefined): void {
    const wanted = this.stateAt(key, revision);
    const isSame = wanted?.value === found?.value && wanted?.modRevision === found?.modRevision;
    if (isSame && wanted?.version === found?.version && revision <= this.revision) return;
    this.#complaints.add('a read matches its revision', { what, key, revision, found, wanted });
  }

  /** Creates the checker for a watch that starts at revision `start`. */
  watch(name: string, wants: KeyFilter, start: number): WatchCheck {
    return new WatchCheck(this, this.#complaints, { name, wants, start });
  }

  at(revision: number): readonly WatchedEvent[] {
    return this.#byRevision.get(revision) ?? [];
  }
}

/** Compares what one watch delivers with the true history. */
export class WatchCheck {
  readonly #truth: TrueHistory;
  readonly #complaints: Complaints;
  readonly #name: string;
  readonly #wants: KeyFilter;
  /** The first revision not delivered yet. */
  next: number;

  constructor(
    truth: TrueHistory,
    complaints: Complaints,
    options: { readonly name: string; readonly wants: KeyFilter; readonly start: number },
  ) {
    this.#truth = truth;
    this.#complaints = complaints;
    this.#name = options.name;
    this.#wants = options.wants;
    this.next = options.start;
  }

  /** Checks that a batch has exactly the selected events up to `revision`. */
  events(revision: number, events: readonly WatchedEvent[]): void {
    const wanted: WatchedEvent[] = [];
    for (let r = this.next; r <= revision; r++) {
      wanted.push(...this.#truth.at(r).filter(({ key }) => this.#wants(key)));
    }
    if (digestOf(wanted) !== digestOf(events) || revision < this.next) {
      this.#complain(revision, wanted, events);
    }
    this.next = revision + 1;
  }

  /** Checks that a progress notification skips no selected event up to `revision`. */
  progress(revision: number): void {
    for (let r = this.next; r <= revision; r++) {
      const missed = this.#truth.at(r).filter(({ key }) => this.#wants(key));
      if (missed.length > 0) this.#complain(revision, missed, []);
    }
    if (revision > this.#truth.revision) this.#complain(revision, [], []);
    this.next = Math.max(this.next, revision + 1);
  }

  #complain(
    revision: number,
    wanted: readonly WatchedEvent[],
    events: readonly WatchedEvent[],
  ): void {
    const short = (list: readonly WatchedEvent[]): string =>
      list.map((e) => `${e.revision} ${e.kind} ${e.key}`).join(', ');
    this.#complaints.add('a watch is complete, in order, each event once', {
      watch: this.#name,
      next: this.next,
      revision,
      wanted: short(wanted),
      got: short(events),
    });
  }
}
