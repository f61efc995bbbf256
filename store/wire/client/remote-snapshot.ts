/**
 * Downloads a replica's state, for backups and for a member that rebuilds its own. It uses a
 * dedicated connection and does not fail over, because another replica's snapshot would be at a
 * different revision.
 */
import type { Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import type { Revision } from '../../kv';
import type { ServerBody } from '../messages';
import type { SnapshotReading } from '../server/served-snapshot';
import { Questions } from './questions';

/** The source and settings of a snapshot download. */
export interface RemoteSnapshotOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly address: string;
  /** See `SnapshotSource`. */
  readonly serializable: boolean;
  readonly withSessions?: boolean;
  /** Fails unless the replica says that it leads. */
  readonly requiresLeader?: boolean;
  /** The timeout for the connection, and for each piece. */
  readonly silenceMs: number;
}

/** A replica first finishes the check of a received state (S75). Pings detect one that is dead. */
const HEADER_TIMEOUT_MS = 5 * 60_000;

/** Starts a download. Fails with the replica's error, or with `STORE_UNREACHABLE`. */
export async function openRemoteSnapshot(options: RemoteSnapshotOptions): Promise<SnapshotReading> {
  const questions = new Questions({
    ...options,
    subject: 'Snapshot download',
    objection: ({ memberId, leaderView }) =>
      options.requiresLeader === true && leaderView?.leaderId !== memberId
        ? 'not the leader'
        : undefined,
  });
  const { serializable, withSessions = false } = options;
  const request = { kind: 'openSnapshot', serializable, withSessions } as const;
  const opened = await questions.ask(request, 'snapshot', HEADER_TIMEOUT_MS);
  return new RemoteSnapshot(questions, opened);
}

type Opened = Extract<ServerBody, { readonly kind: 'snapshot' }>;

class RemoteSnapshot implements SnapshotReading {
  readonly revision: Revision;
  readonly header: Uint8Array;
  readonly history: Uint8Array | undefined;
  estimatedBytes = 0;
  readonly #questions: Questions;

  constructor(questions: Questions, { revision, bytes, history }: Opened) {
    this.#questions = questions;
    this.revision = revision;
    this.header = bytes;
    this.history = history;
  }

  async next(): Promise<Uint8Array | undefined> {
    const { bytes, estimatedBytes = 0 } = await this.#questions.ask(
      { kind: 'readSnapshot' },
      'snapshot',
    );
    this.estimatedBytes = estimatedBytes;
    return bytes.length === 0 ? undefined : bytes;
  }

  close(): void {
    this.#questions.close('snapshot download closed');
  }
}
