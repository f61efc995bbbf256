/** Stands in for Raft in tests of a replica's parts. */
import { decodeFencedProposal, type Leadership, type Proposer } from '../../raft/service';
import { decodeCommand, type Command } from '../command';

/** A proposer whose results the test supplies. */
export class ScriptedProposer implements Proposer {
  current: Leadership;
  readonly proposed: { term: number; command: Command }[] = [];
  readonly asked: { resolve: (index: number) => void; reject: (error: unknown) => void }[] = [];
  refusal: Error | undefined;
  readonly #tells = new Set<(leadership: Leadership) => void>();

  constructor(current: Leadership = { term: 3, isLeader: false, leaderId: 'leader' }) {
    this.current = current;
  }

  propose(data: Uint8Array): Promise<void> {
    if (this.refusal !== undefined) return Promise.reject(this.refusal);
    const { term, start } = decodeFencedProposal(data);
    this.proposed.push({ term, command: decodeCommand(data, start) });
    return Promise.resolve();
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
