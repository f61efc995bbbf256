/**
 * `Proposer` without a log: this member is the only one and
 * always leads, a command is applied as soon as it is proposed, by the same applier. What a turn
 * proposes is applied as one batch.
 */
import type { Entry, Index, AnyStateMachine, Term } from '../../../raft';
import type { LeaderLog, Leadership, OnOffered, Proposer } from '../../../raft/service';

const TERM = 1 as Term;

/** A proposer that applies commands directly, without replication. */
export class LocalProposer implements Proposer, LeaderLog {
  readonly #leadership: Leadership;
  readonly #fail: (error: unknown) => void;
  #machine: AnyStateMachine | undefined;
  #lastIndex = 0;
  /** The entries that are being applied, and those that wait. */
  readonly #unapplied: Entry[] = [];
  #isApplying = false;

  /** `fail` is called if an apply fails, which is fatal for the owner (R95). */
  constructor(memberId: string, fail: (error: unknown) => void) {
    this.#leadership = { term: TERM, isLeader: true, leaderId: memberId };
    this.#fail = fail;
  }

  /** Sets the state machine to apply to. Call it before the first proposal. */
  attach(machine: AnyStateMachine): void {
    this.#machine = machine;
    this.#lastIndex = machine.applied().index;
  }

  offer(command: Uint8Array, onOffered: OnOffered): void {
    this.append(TERM, command);
    onOffered(undefined);
  }

  append(_term: number, data: Uint8Array): number {
    const index = ++this.#lastIndex as Index;
    this.#unapplied.push({ index, term: TERM, kind: 'normal', data });
    if (!this.#isApplying) {
      this.#isApplying = true;
      this.#applyAll().catch((error: unknown) => this.#fail(error));
    }
    return index;
  }

  entriesAfter(_term: number, index: number): readonly Entry[] {
    return this.#unapplied.filter((entry) => entry.index > index);
  }

  commitIndex(): number {
    return this.#lastIndex;
  }

  readIndex(): Promise<number> {
    return Promise.resolve(this.#lastIndex);
  }

  leadership(): Leadership {
    return this.#leadership;
  }

  onLeadershipChange(): () => void {
    return () => undefined;
  }

  async #applyAll(): Promise<void> {
    // A microtask later: all that this turn proposes goes into one batch.
    await Promise.resolve();
    while (this.#unapplied.length > 0) {
      const entries = [...this.#unapplied];
      const machine = this.#machine;
      await machine?.apply(entries, machine.applied().confState);
      this.#unapplied.splice(0, entries.length);
    }
    this.#isApplying = false;
  }
}
