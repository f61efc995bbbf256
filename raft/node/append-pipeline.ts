/**
 * The append half of a Ready: writes hard state and entries to the log, and sends the messages that
 * depend on them only once they are durable (R1, R2; Raft §10.2.1). The log preserves the order of
 * Readys.
 */
import { membersOf, type HardState, type Index, type Message } from '../core';
import type { RawNode, Ready } from '../core';
import type { Save } from '../wal';
import type { RaftNodeOptions } from './options';

/** How long a commitIndex waits for a write that would store it anyway. */
const COMMIT_DELAY_MS = 1_000;

/** The core and WAL that an {@link AppendPipeline} connects. */
export interface AppendPipelineOptions extends Pick<
  RaftNodeOptions,
  'memberId' | 'wal' | 'stateMachine' | 'settings'
> {
  readonly core: RawNode;
  /** Sends messages whose writes are now durable. */
  readonly release: (messages: readonly Message[]) => void;
}

/** Writes Readys in order. */
export class AppendPipeline {
  readonly #options: AppendPipelineOptions;
  /** The latest hard state. A vote that overtakes queued writes must still persist it (R1). */
  #hardState: HardState | undefined;
  /** The commitIndex of the last synced save, and the time since a later one is known. */
  #storedCommit = 0;
  #unstoredMs = 0;

  constructor(options: AppendPipelineOptions) {
    this.#options = options;
  }

  /** Queues a Ready's hard state and entries, and the messages that wait for them. */
  push(ready: Ready): void {
    const { wal } = this.#options;
    const { hardState, entries, mustSync, messagesAfterAppend } = ready;
    this.#hardState = hardState ?? this.#hardState;
    // A new commitIndex alone is stored with the next write.
    if (!mustSync && messagesAfterAppend.length === 0) return;
    if (mustSync) this.#noteStored();
    const isSplit = wal.reserve === 'noSpace' && messagesAfterAppend.some(isVote);
    if (isSplit) this.#saveVotes(messagesAfterAppend.filter(isVote));
    wal.save({
      hardState: this.#hardState,
      entries,
      mustSync,
      onDurable: () => {
        if (ready.appendAck !== undefined) this.#options.core.storageAppended(ready.appendAck);
        this.#deliver(
          isSplit ? messagesAfterAppend.filter((each) => !isVote(each)) : messagesAfterAppend,
        );
      },
    });
  }

  /**
   * Syncs the latest commitIndex, capped at the durable log. A change of commitIndex alone is not
   * normally synced.
   */
  syncCommit(): Promise<void> {
    const { wal } = this.#options;
    return new Promise((resolve, reject) => {
      void wal.whenFailed.then(reject);
      wal.save({ ...this.#overtaking(), onDurable: resolve });
    });
  }

  /** Stores a commitIndex that no write has taken along for a while. */
  tick(): void {
    if ((this.#hardState?.commitIndex ?? 0) <= this.#storedCommit) return;
    this.#unstoredMs += this.#options.settings.tickMs;
    if (this.#unstoredMs >= COMMIT_DELAY_MS) this.storeCommit();
  }

  /**
   * Stores the commitIndex, unless the state machine has it. After a restart, the last writes would
   * otherwise pass for uncommitted, and a leader of another history could replace them (R74).
   */
  storeCommit(): void {
    const { core, wal, stateMachine } = this.#options;
    const commitIndex = this.#hardState?.commitIndex ?? 0;
    // On a full disk, the space that is left is for votes (R67).
    if (commitIndex <= this.#storedCommit || wal.reserve !== 'ok') return;
    const isAlone = membersOf(core.status().confState).length === 1;
    this.#noteStored();
    if (isAlone || commitIndex <= stateMachine.durableAppliedIndex()) return;
    const hardState = this.#hardState;
    wal.save({ hardState, entries: [], mustSync: true, onDurable: () => undefined });
  }

  #noteStored(): void {
    this.#storedCommit = this.#hardState?.commitIndex ?? this.#storedCommit;
    this.#unstoredMs = 0;
  }

  /** Votes do not depend on entries that wait for disk space, so they overtake them (R67). */
  #saveVotes(votes: readonly Message[]): void {
    this.#options.wal.save({ ...this.#overtaking(), onDurable: () => this.#deliver(votes) });
  }

  /**
   * A save of the latest hard state that overtakes the queue. Queued writes may replace entries, so
   * commitIndex is capped at the durable log until they have (R24).
   */
  #overtaking(): Omit<Save, 'onDurable'> {
    const { stableIndex } = this.#options.core.status();
    const held = this.#hardState;
    const hardState = held && {
      ...held,
      commitIndex: Math.min(held.commitIndex, stableIndex) as Index,
    };
    return { hardState, entries: [], mustSync: true, mayOvertake: true };
  }

  #deliver(messages: readonly Message[]): void {
    const { core, memberId, release } = this.#options;
    const outgoing: Message[] = [];
    for (const message of messages) {
      if (message.to === memberId) core.step(message);
      else outgoing.push(message);
    }
    release(outgoing);
  }
}

/**
 * Whether a message may overtake queued entries. A vote request also claims a log, but its durable
 * term rules out a rerun with a shorter one.
 */
function isVote({ kind }: Message): boolean {
  return kind === 'requestVote' || kind === 'requestVoteResponse' || kind === 'preVoteResponse';
}
