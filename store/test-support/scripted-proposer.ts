/** Stands in for Raft in tests of a replica's parts. */
import type { RaftError } from '../../raft';
import {
  decodeFencedProposal,
  type Leadership,
  type OnOffered,
  type Proposer,
} from '../../raft/service';
import { decodeCommand, type Command } from '../command';

/** A proposer whose results the test supplies. */
export class ScriptedProposer implements Proposer {
  current: Leadership;
  readonly proposed: { term: number; command: Command }[] = [];
  readonly asked: { resolve: (index: number) => void; reject: (error: unknown) => void }[] = [];
  refusal: RaftError | undefined;
  readonly #tells = new Set<(leadership: Leadership) => void>();

  constructor(current: Leadership = { term: 3, isLeader: false, leaderId: 'leader' }) {
    this.current = current;
  }

  offer(data: Uint8Array, onOffered: OnOffered): void {
    if (this.refusal !== undefined) {
      onOffered(this.refusal);
      return;
    }
    const { term, start } = decodeFencedProposal(data);
    this.proposed.push({ term, command: decodeCommand(data, start) });
    onOffered(undefined);
  }

  readIndex(): Promise<number> {
    return new Promise((resolve, reject) => this.asked.push({ resolve, reject }));
  }

  leadership(): Leadership {
    return this.current;
  }

  onLeadershipChange(tell: (leadership: Leadership) => void): () => void {
    this.#tells.add(tell);
    return () => this.#tells.delete(tell);
  }

  change(current: Leadership): void {
    this.current = current;
    for (const tell of this.#tells) tell(current);
  }
}
