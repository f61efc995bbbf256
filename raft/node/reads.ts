/**
 * Pairs the core's read results with promises (Raft §6.4). The calls of one turn share a request.
 * Deadlines, retries under a new leader and the wait for apply are in `linearizable-read.ts`.
 */
import type { Index, RawNode, ReadState } from '../core';
import { raftError, type RaftError } from '../errors';

/** The ReadIndex requests of one member. */
export class PendingReads {
  readonly #core: Pick<RawNode, 'readIndex' | 'repeatRead'>;
  readonly #repeatTicks: number;
  /** The request that the next turn makes. */
  #next: PromiseWithResolvers<Index> | undefined;
  /** By the counter of their key. */
  readonly #asked = new Map<number, PromiseWithResolvers<Index>>();
  #ticksSinceRequest = 0;

  /** A request or its response counts as lost after `repeatTicks`. */
  constructor(core: Pick<RawNode, 'readIndex' | 'repeatRead'>, repeatTicks: number) {
    this.#core = core;
    this.#repeatTicks = repeatTicks;
  }

  /** Joins the next request. One that has been made may predate the caller's writes. */
  add(): Promise<Index> {
    this.#next ??= Promise.withResolvers();
    return this.#next.promise;
  }

  /** Makes the request that reads are waiting for, if any. */
  ask(): void {
    const read = this.#next;
    if (read === undefined) return;
    this.#next = undefined;
    const result = this.#core.readIndex();
    if (result.kind === 'asked') {
      this.#asked.set(result.key.counter, read);
      this.#ticksSinceRequest = 0;
    } else if (result.reason === 'noLeader') read.reject(failed('RAFT_NO_LEADER', 'no leader'));
    else read.reject(failed('RAFT_PROPOSAL_DROPPED', 'too many pending reads'));
  }

  settle(state: ReadState): void {
    const read = this.#asked.get(state.key.counter);
    this.#asked.delete(state.key.counter);
    if (state.kind === 'confirmed') read?.resolve(state.index);
    else read?.reject(failed('RAFT_LEADER_CHANGED', 'the leader changed'));
  }

  /** Repeats a lost request, unless a later one has taken its place. */
  tick(): void {
    if (this.#asked.size === 0 || ++this.#ticksSinceRequest < this.#repeatTicks) return;
    this.#ticksSinceRequest = 0;
    this.#core.repeatRead();
  }

  rejectAll(error: RaftError): void {
    for (const read of [this.#next, ...this.#asked.values()]) read?.reject(error);
    this.#next = undefined;
    this.#asked.clear();
  }
}

function failed(code: RaftError['code'], why: string): RaftError {
  return raftError(code, `Linearizable read failed: ${why}`);
}
