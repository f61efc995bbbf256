/**
 * Tracks whether this member follows a leader or is one (S53). A normal election is not reported.
 * After three election timeouts without a leader, clients are notified and look for another member.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Leadership, Proposer } from '../../raft/service';
import type { LeaderHealth } from '../wire';

/** Derives leader health from a proposer's leadership changes. */
export class ProposerHealth implements LeaderHealth {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #tells = new Set<(hasLeader: boolean) => void>();
  readonly #stopListening: () => void;
  #hasLeader: boolean;
  #cancel: Cancel | undefined;

  constructor(proposer: Proposer, clock: Clock, electionTimeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = 3 * electionTimeoutMs;
    this.#hasLeader = proposer.leadership().leaderId !== undefined;
    this.#stopListening = proposer.onLeadershipChange((leadership) => this.#hear(leadership));
  }

  hasLeader(): boolean {
    return this.#hasLeader;
  }

  onChange(tell: (hasLeader: boolean) => void): () => void {
    this.#tells.add(tell);
    return () => this.#tells.delete(tell);
  }

  stop(): void {
    this.#stopListening();
    this.#cancel?.();
  }

  #hear({ leaderId }: Leadership): void {
    if (leaderId !== undefined) {
      this.#cancel?.();
      this.#cancel = undefined;
      this.#set(true);
    } else {
      this.#cancel ??= this.#clock.after(this.#timeoutMs, () => {
        this.#cancel = undefined;
        this.#set(false);
      });
    }
  }

  #set(hasLeader: boolean): void {
    if (hasLeader === this.#hasLeader) return;
    this.#hasLeader = hasLeader;
    for (const tell of this.#tells) tell(hasLeader);
  }
}
