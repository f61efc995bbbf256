/**
 * Members that are restored one by one have no common time, so they start at a provisional
 * revision, and their first leader raises it to its own time (S97). Until a member has applied
 * that, it shows its store no leader. So no write, lease expiry or linearizable read comes first.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Disk } from '../../../base/ports/disk';
import { isRaftError, raftError, type RaftError, type RaftNode } from '../../../raft';
import type { Leadership, OnOffered, Proposer } from '../../../raft/service';
import type { RequestId } from '../../command';
import { firstRevision } from '../../first-revision';
import type { Revision } from '../../kv';
import { encodeFencedCommand } from '../proposals/fenced-command';
import { openIdentity } from '../records/identity';
import type { IdentityRecord } from '../records/identity-record';
import type { ServedState } from '../replica-state';

const RETRY_MS = 500;

/** Makes the first leader raise a restored state's `revision`. */
export async function markProvisional(disk: Disk, revision: number): Promise<void> {
  const identity = await openIdentity({ disk });
  await identity.update({ provisionalRevision: revision });
}

/** The provisional revision, unless the state is past it or has had none. */
export function provisionalOf(record: IdentityRecord, state: ServedState): Revision | undefined {
  const revision = record.provisionalRevision as Revision | undefined;
  return revision !== undefined && state.current.revision() <= revision ? revision : undefined;
}

interface RaisingParts {
  readonly node: RaftNode;
  readonly state: ServedState;
  readonly clock: Clock;
  readonly provisional: Revision;
  readonly requestId: RequestId;
  readonly fail: (error: unknown) => void;
}

/** The proposer of a member that starts at a provisional revision. */
export class RaisingProposer implements Proposer {
  readonly #parts: RaisingParts;
  readonly #listeners = new Set<(leadership: Leadership) => void>();
  #isRaised = false;
  #cancelRetry: Cancel | undefined;

  constructor(parts: RaisingParts) {
    this.#parts = parts;
    parts.node.onLeadershipChange(() => {
      this.#proposeRaise();
      this.#tell();
    });
  }

  /** Call it after each batch and each snapshot. */
  onApplied(): void {
    const { state, provisional } = this.#parts;
    if (this.#isRaised || state.current.revision() <= provisional) return;
    this.#isRaised = true;
    this.stop();
    this.#tell();
  }

  stop(): void {
    this.#cancelRetry?.();
  }

  offer(command: Uint8Array, onOffered: OnOffered): void {
    if (this.#isRaised) this.#parts.node.offer(command, onOffered);
    else onOffered(notRaised());
  }

  readIndex(): Promise<number> {
    return this.#isRaised ? this.#parts.node.readIndex() : Promise.reject(notRaised());
  }

  soleReadIndex(): number | undefined {
    return this.#isRaised ? this.#parts.node.soleReadIndex() : undefined;
  }

  leadership(): Leadership {
    const known = this.#parts.node.leadership();
    return this.#isRaised ? known : { term: known.term, isLeader: false, leaderId: undefined };
  }

  onLeadershipChange(tell: (leadership: Leadership) => void): () => void {
    this.#listeners.add(tell);
    return () => this.#listeners.delete(tell);
  }

  #tell(): void {
    for (const tell of [...this.#listeners]) tell(this.leadership());
  }

  /** Only the first raise in the log has an effect, so any leader may propose one. */
  #proposeRaise(): void {
    const { node, clock, provisional: from, requestId, fail } = this.#parts;
    const { term, isLeader } = node.leadership();
    this.stop();
    if (this.#isRaised || !isLeader) return;
    const revision = firstRevision(from, { restoredAtMs: clock.wallMs() });
    const data = encodeFencedCommand(term, requestId, { kind: 'raiseRevision', from, revision });
    node.propose(data).catch((error: unknown) => {
      if (!isRaftError(error)) fail(error);
      else if (error.code !== 'RAFT_STOPPED') {
        this.#cancelRetry = clock.after(RETRY_MS, () => this.#proposeRaise());
      }
    });
  }
}

function notRaised(): RaftError {
  const message = 'The restored cluster has no leader yet. Start a majority of its members';
  return raftError('RAFT_NO_LEADER', message);
}
